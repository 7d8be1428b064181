// Package tidemark gives a Go test a simulated Kafka cluster.
package tidemark

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"testing"
)

// Cluster has the addresses of a running cluster.
type Cluster struct {
	BootstrapServers  string `json:"bootstrap_servers"`
	SchemaRegistryURL string `json:"schema_registry_url"`
	ControlURL        string `json:"control_url"`
}

// Fault is a JSON object of the control API, such as {"fault": "kill-broker", "broker": 1}.
type Fault map[string]any

// Start returns the cluster of `tidemark-sim app`, or else starts one that stops after the test.
func Start(t testing.TB) Cluster {
	t.Helper()
	if url := os.Getenv("TIDEMARK_SIM_URL"); url != "" {
		return Cluster{os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), os.Getenv("SCHEMA_REGISTRY_URL"), url}
	}
	command := exec.Command("tidemark-sim", "serve", "--json", "--until-stdin-closes")
	command.Stderr = os.Stderr
	stdin, err := command.StdinPipe()
	check(t, err)
	stdout, err := command.StdoutPipe()
	check(t, err)
	check(t, command.Start())
	output := bufio.NewReader(stdout)
	t.Cleanup(func() {
		check(t, stdin.Close())
		_, err := io.Copy(t.Output(), output) // The findings.
		check(t, err)
		check(t, command.Wait())
	})
	line, err := output.ReadBytes('\n')
	check(t, err)
	var cluster Cluster
	check(t, json.Unmarshal(line, &cluster))
	return cluster
}

// Inject injects a fault now, or at the request that its field "on" names.
func (c Cluster) Inject(t testing.TB, fault Fault) {
	t.Helper()
	body, err := json.Marshal(fault)
	check(t, err)
	response, err := http.Post(c.ControlURL+"/faults", "application/json", bytes.NewReader(body))
	check(t, err)
	readBody(t, response)
}

// Faults lists the faults, each with its "state".
func (c Cluster) Faults(t testing.TB) []Fault {
	t.Helper()
	response, err := http.Get(c.ControlURL + "/faults")
	check(t, err)
	var faults []Fault
	check(t, json.Unmarshal(readBody(t, response), &faults))
	return faults
}

func readBody(t testing.TB, response *http.Response) []byte {
	t.Helper()
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	check(t, err)
	if response.StatusCode >= 300 {
		t.Fatalf("tidemark-sim: %s: %s", response.Status, body)
	}
	return body
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("tidemark-sim: %v", err)
	}
}
