// The Go clients of `cargo xtask chaos compare`, and its administrator.
//
//	compare franz-go|sarama BOOTSTRAP TOPIC GROUP
//	compare admin BOOTSTRAP COMMAND [ARGUMENT...]
//
// tests/chaos/src/compare/load.rs describes the input and the output of a client.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: compare franz-go|sarama|admin BOOTSTRAP ARGUMENT...")
	}
	brokers, rest := strings.Split(os.Args[2], ","), os.Args[3:]
	switch program := os.Args[1]; {
	case program == "admin":
		administer(brokers, rest[0], rest[1:])
	case program == "franz-go" && len(rest) == 2:
		runFranzGo(brokers, rest[0], rest[1])
	case program == "sarama" && len(rest) == 2:
		runSarama(brokers, rest[0], rest[1])
	default:
		log.Fatalf("invalid arguments: %q", os.Args[1:])
	}
}

// report prints one event as one line.
func report(format string, values ...any) {
	fmt.Println(strings.ReplaceAll(fmt.Sprintf(format, values...), "\n", " "))
}

// produceInput reports the version of the client's module, and calls send for each line of standard input.
func produceInput(module string, send func(value string)) {
	build, _ := debug.ReadBuildInfo()
	for _, dependency := range build.Deps {
		if dependency.Path == module {
			report("ready %s", strings.TrimPrefix(dependency.Version, "v"))
		}
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		send(input.Text())
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
