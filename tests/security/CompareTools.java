import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Kafka's security tools against two brokers and compares their output. The arguments are commands.txt and
 * the addresses of Apache Kafka and Tidemark. All commands run in this JVM, which saves a start for each.
 */
public final class CompareTools {
    private static final Map<String, String> CLASSES = Map.of(
            "kafka-acls", "org.apache.kafka.tools.AclCommand",
            "kafka-configs", "org.apache.kafka.tools.ConfigCommand",
            "kafka-delegation-tokens", "org.apache.kafka.tools.DelegationTokenCommand");
    private static final Pattern HMAC = Pattern.compile("[A-Za-z0-9+/]{86}==");
    private static final Pattern DATE = Pattern.compile("\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d");
    /** Apache Kafka's broker applies a change some time after the controller has confirmed it. */
    private static final Duration SETTLE = Duration.ofMillis(700);

    /** The HMAC of the last token, by the address of the broker. */
    private static final Map<String, String> hmacs = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        PrintStream report = System.out;
        var output = new ByteArrayOutputStream();
        // Scala's Console keeps the first streams that it sees, so all commands share one.
        System.setOut(new PrintStream(output, true));
        System.setErr(System.out);
        Exit.setExitProcedure((status, message) -> {
            throw new Error("exit status " + status);
        });
        org.slf4j.LoggerFactory.getILoggerFactory();
        int passed = 0;
        int failed = 0;
        for (String command : Files.readAllLines(Path.of(arguments[0]))) {
            if (command.isBlank() || command.startsWith("#")) {
                continue;
            }
            String kafka = run(command, arguments[1], output);
            String tidemark = run(command, arguments[2], output);
            if (kafka.equals(tidemark)) {
                passed++;
                report.printf("same: %s%n%s%n", command, kafka.indent(4));
            } else {
                failed++;
                report.printf("DIFFERENT: %s%nApache Kafka:%n%sTidemark:%n%s%n", command, kafka.indent(4), tidemark.indent(4));
            }
            if (!command.contains("--list") && !command.contains("--describe")) {
                Thread.sleep(SETTLE.toMillis());
            }
        }
        report.printf("%d passed, %d failed%n", passed, failed);
        System.exit(failed == 0 && passed > 0 ? 0 : 1);
    }

    private static String run(String command, String address, ByteArrayOutputStream output) throws Exception {
        var words = List.of(command.replace("HMAC", hmacs.getOrDefault(address, "")).split(" "));
        var arguments = new ArrayList<>(words.subList(2, words.size()));
        arguments.addAll(List.of("--bootstrap-server", address, "--command-config", words.get(0) + ".properties"));
        output.reset();
        try {
            var main = Class.forName(CLASSES.get(words.get(1))).getMethod("main", String[].class);
            main.invoke(null, (Object) arguments.toArray(String[]::new));
        } catch (InvocationTargetException ended) {
            System.out.println("\n" + ended.getCause());
        }
        var hmac = HMAC.matcher(output.toString());
        if (command.contains("--create") && hmac.find()) {
            hmacs.put(address, hmac.group());
        }
        return normalize(hmac.replaceAll("HMAC").replace(address, "ADDRESS"));
    }

    /** Removes what can differ between two runs on Kafka: ids, times, stack frames and the order of sets. */
    private static String normalize(String output) {
        String text = DATE.matcher(output).replaceAll(date -> {
            long minutes = Duration.between(LocalDateTime.now(), LocalDateTime.parse(date.group())).toMinutes();
            return "NOW+" + Math.round(minutes / 60.0) + "h";
        });
        text = text.replaceAll("(?m)(tokenId : |^)[\\w-]{22}(?= +HMAC|$)", "$1ID")
                // Kafka's message has a dump of its request object, where Tidemark's has the error's default text.
                .replaceAll("Request Request\\(.*\\) needs \\w+ permission", "Cluster authorization failed")
                // Kafka lists mechanisms in the order of their identity hash codes.
                .replaceAll("(SCRAM-SHA-512=iterations=\\d+), (SCRAM-SHA-256=iterations=\\d+)", "$2, $1")
                .replaceAll("(?m)^\t(at |\\.\\.\\. ).*\n", "");
        return Arrays.stream(text.split("\n\n|\n(?=Current ACLs)"))
                .map(block -> block.lines().map(String::strip).filter(line -> !line.isEmpty()).sorted())
                .map(lines -> lines.collect(Collectors.joining("\n")))
                .filter(block -> !block.isEmpty())
                .sorted()
                .collect(Collectors.joining("\n\n"));
    }
}
