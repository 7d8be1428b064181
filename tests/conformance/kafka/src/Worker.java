package tidemark;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.Stream;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.opentest4j.TestAbortedException;

/**
 * Runs one test for each line of stdin, which has the class, the method and a log file. It prints a line with the
 * status and the reason for each cluster that the test uses, and then one that starts with "done". Tabs
 * separate the fields.
 */
public final class Worker implements TestExecutionListener {
    private final PrintStream results;
    private final Class<?> suite;
    private final Set<String> reasons = new HashSet<>();

    private Worker(PrintStream results, Class<?> suite) {
        this.results = results;
        this.suite = suite;
    }

    public static void main(String[] args) throws IOException, ClassNotFoundException {
        PrintStream results = System.out;
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.setIn(InputStream.nullInputStream());
        Launcher launcher = LauncherFactory.create();
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            String[] fields = line.split("\t");
            try (PrintStream log = new PrintStream(fields[2], StandardCharsets.UTF_8)) {
                System.setOut(log);
                System.setErr(log);
                new Worker(results, Catalog.load(fields[0])).run(launcher, fields[1]);
            }
            results.println(hasClientThreads() ? "done, with threads left" : "done");
        }
        // A test may have left threads behind.
        System.exit(0);
    }

    /** A client that a test has not closed would reconnect during all later tests. */
    private static boolean hasClientThreads() {
        return Thread.getAllStackTraces().values().stream()
            .flatMap(Stream::of)
            .anyMatch(frame -> frame.getClassName().startsWith("org.apache.kafka.clients."));
    }

    private void run(Launcher launcher, String method) {
        LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request()
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            // The driver has the timeout, because it can also end a test that ignores interrupts.
            .configurationParameter("junit.jupiter.execution.timeout.mode", "disabled");
        for (Method test : Catalog.tests(suite)) {
            if (test.getName().equals(method)) {
                request.selectors(DiscoverySelectors.selectMethod(suite, test));
            }
        }
        launcher.execute(request.build(), this);
        if (reasons.equals(Set.of(NotApplicable.COMBINED_NODE))) {
            TidemarkCluster.separatesRoles = true;
            launcher.execute(request.build(), this);
            TidemarkCluster.separatesRoles = false;
        }
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        report("not applicable", "is disabled in Kafka");
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        System.out.println("== " + test.getDisplayName() + ": " + result.getStatus());
        if (result.getThrowable().isPresent()) {
            reportFailure(result.getThrowable().get());
        } else if (test.isTest()) {
            report("passed", "");
        }
    }

    private void reportFailure(Throwable failure) {
        failure.printStackTrace(System.out);
        StringJoiner reason = new StringJoiner(", caused by ", location(failure), "");
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof NotApplicable || cause instanceof TestAbortedException) {
                report("not applicable", cause.getMessage());
                return;
            }
            reason.add(cause.getClass().getSimpleName() + ": " + cause.getMessage());
        }
        report("failed", reason.toString());
    }

    private String location(Throwable failure) {
        return Stream.of(failure.getStackTrace())
            .filter(frame -> frame.getClassName().equals(suite.getName().replaceAll("\\$.*", "")))
            .map(frame -> "line " + frame.getLineNumber() + ": ")
            .findFirst()
            .orElse("");
    }

    private void report(String status, String reason) {
        reasons.add(reason);
        results.println(status + "\t" + reason.replaceAll("\\s+", " "));
    }
}
