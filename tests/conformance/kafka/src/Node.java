package tidemark;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.test.TestUtils;

/** A Tidemark process with its settings and files. */
final class Node {
    final int id;
    /** The listener for clients, or null on a dedicated controller. */
    final Endpoint broker;
    /** The controller listener, or null on a dedicated broker. */
    final Endpoint controller;
    final Map<String, String> settings = new TreeMap<>();

    private final Path directory = TestUtils.tempDirectory().toPath();
    private final Path output = directory.resolve("output");
    /** Null unless the node should be running. */
    private volatile Process process;

    Node(int id, Endpoint broker, Endpoint controller) {
        this.id = id;
        this.broker = broker;
        this.controller = controller;
    }

    /** Paths for `log.dirs`, which are deleted with the node. */
    List<Path> newLogDirectories(int count) {
        return IntStream.range(0, count).mapToObj(index -> directory.resolve("data" + index)).toList();
    }

    /** The current entries of `log.dirs`, which a test may change in a restart. */
    List<Path> logDirectories() {
        return Stream.of(settings.get("log.dirs").split(",")).map(String::trim).map(Path::of).toList();
    }

    void configure(Map<String, ?> overrides) {
        overrides.forEach((name, value) -> settings.put(name, settingText(value)));
    }

    private static String settingText(Object value) {
        if (value instanceof List<?> list) {
            return list.stream().map(String::valueOf).collect(Collectors.joining(","));
        }
        return value instanceof Password password ? password.value() : value.toString();
    }

    void format(List<String> arguments) {
        if (exitCode(spawn(arguments)) != 0) {
            throw failure("was not formatted");
        }
    }

    boolean isStarted() {
        return process != null;
    }

    void launch() {
        if (isStarted()) {
            return;
        }
        try {
            // Tests imitate a power loss by deleting the clean shutdown file. Tidemark also needs a reboot for that.
            for (Path logDirectory : logDirectories()) {
                Files.deleteIfExists(logDirectory.resolve(".tidemark-boot"));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        process = spawn(List.of());
    }

    void startBroker() {
        launch();
        Wait.until("broker " + id, () -> {
            assertNoCrash();
            return broker.metadata().brokersById().containsKey(id);
        });
    }

    /** Does a controlled shutdown. */
    void stopBroker() {
        if (controller != null) {
            throw new NotApplicable(NotApplicable.COMBINED_NODE);
        }
        if (isStarted()) {
            assertNoCrash();
            Process stopping = process;
            process = null;
            stopping.destroy();
            if (exitCode(stopping) != 0) {
                throw failure("failed in its shutdown");
            }
        }
    }

    void assertNoCrash() {
        if (isStarted() && !process.isAlive()) {
            throw failure("has exited");
        }
    }

    /** Kills the process, copies its output to the test's log, and deletes its files. */
    void remove() {
        if (isStarted()) {
            exitCode(process.destroyForcibly());
            process = null;
        }
        outputLines().forEach(line -> System.out.println("node " + id + ": " + line));
        try {
            Utils.delete(directory.toFile());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Process spawn(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(System.getProperty("tidemark.bin")));
        command.addAll(arguments);
        settings.forEach((name, value) -> command.add("--set=" + name + "=" + value));
        try {
            return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
                .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static int exitCode(Process process) {
        try {
            return process.waitFor();
        } catch (InterruptedException e) {
            throw new InterruptException(e);
        }
    }

    private AssertionError failure(String event) {
        List<String> lines = outputLines();
        List<String> lastLines = lines.subList(Math.max(0, lines.size() - 3), lines.size());
        return new AssertionError("node " + id + " " + event + ": " + String.join("\n", lastLines));
    }

    private List<String> outputLines() {
        try {
            return Files.exists(output) ? Files.readAllLines(output) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
