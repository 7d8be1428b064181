package soak;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.KafkaException;

/** Runs the Java workloads in the directory of the run. The producers finish at the end of standard input. */
public final class Clients {
    static final String NUMBERS = "soak-numbers";
    static final String TRANSACTIONS = "soak-transactions";
    static final Duration INTERVAL = Duration.ofMillis(500);
    static volatile boolean finishing;

    private static final Properties LOGIN = new Properties();

    /** A member of the group that is named like the history's workload. */
    interface Member {
        void run(History history, BooleanSupplier stays);
    }

    private Clients() {}

    public static void main(String[] arguments) throws IOException {
        try (Reader file = Files.newBufferedReader(Path.of("client.properties"))) {
            LOGIN.load(file);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        new Thread(Producers::writeNumbers).start();
        new Thread(Producers::writeTransactions, "c").start();
        group("soak-classic", (history, stays) -> Groups.consume(history, stays, "classic", NUMBERS));
        group("soak-consumer", (history, stays) -> Groups.consume(history, stays, "consumer", TRANSACTIONS));
        group("soak-copiers", Groups::copy);
        group("soak-share", Groups::share);
        group("soak-streams", Counts::run);
        System.in.readAllBytes();
        finishing = true;
    }

    /** Starts one member that stays, and one that is replaced about every 100 seconds. */
    private static void group(String name, Member member) {
        new Thread(() -> repeat(new History(name), member, true), "a").start();
        new Thread(() -> repeat(new History(name), member, false), "b").start();
    }

    private static void repeat(History history, Member member, boolean permanent) {
        while (true) {
            long end = System.currentTimeMillis() + ThreadLocalRandom.current().nextLong(60_000, 140_000);
            try {
                member.run(history, () -> permanent || finishing || System.currentTimeMillis() < end);
            } catch (KafkaException error) {
                history.add("error", error);
            }
            pause();
        }
    }

    static Properties properties(Map<String, ?> settings) {
        Properties properties = new Properties();
        properties.putAll(LOGIN);
        properties.put("metric.reporters", "");
        properties.putAll(settings);
        return properties;
    }

    static void pause() {
        try {
            Thread.sleep(INTERVAL.toMillis());
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
