import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** What the exactly-once programs share: the exchange with tests/tests/clients/exactly_once.rs, and reading results. */
final class Harness {
    /** A run with fewer kills does not count. */
    private static final int KILLS_MIN = 3;
    private static final Duration DEADLINE = Duration.ofMinutes(5);
    private static final PrintStream REPORT = System.out;
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));

    interface Check {
        void run() throws Exception;
    }

    /** Runs the check, prints its result and exits. All other output goes to standard error. */
    static void run(String name, Check check) {
        System.setOut(System.err);
        try {
            check.run();
        } catch (Throwable failure) {
            failure.printStackTrace();
            REPORT.println("FAILED " + name + ": " + failure + "\n0 passed, 1 failed");
            Runtime.getRuntime().halt(1);
        }
        REPORT.println("ok " + name + "\n1 passed, 0 failed");
        Runtime.getRuntime().halt(0);
    }

    /** Has one broker after another killed and restarted until the work is done, and returns its result. */
    static <T> T killBrokersDuring(Callable<T> work) throws Exception {
        FutureTask<T> task = new FutureTask<>(work);
        new Thread(task).start();
        int kills = 0;
        for (long end = deadline(); !task.isDone(); kills++) {
            require(System.nanoTime() < end, "the work did not end within " + DEADLINE);
            REPORT.println("kill");
            INPUT.readLine();
        }
        T result = task.get();
        // The last kill may have come after the end of the work.
        require(kills > KILLS_MIN, "only " + kills + " brokers were killed");
        return result;
    }

    static void createTopics(String bootstrap, int partitions, String... names) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(Arrays.stream(names).map(name -> new NewTopic(name, partitions, (short) 3)).toList()).all().get();
        }
    }

    /**
     * Reads the committed values of a topic until there are at least {@code count}, and then up to the high
     * watermark, so that a transaction that never ends fails the check.
     */
    static <V> List<V> readCommitted(String bootstrap, String topic, Deserializer<V> values, int count) {
        List<V> found = new ArrayList<>();
        try (var consumer = consumer(bootstrap, "read_committed", values);
                var uncommitted = consumer(bootstrap, "read_uncommitted", values)) {
            var partitions = consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            long end = deadline();
            while (found.size() < count
                    || uncommitted.endOffsets(partitions).entrySet().stream().anyMatch(last -> consumer.position(last.getKey()) < last.getValue())) {
                require(System.nanoTime() < end, found.size() + " of " + count + " records are committed after " + DEADLINE);
                consumer.poll(Duration.ofMillis(200)).forEach(record -> found.add(record.value()));
            }
        }
        return found;
    }

    static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new AssertionError(otherwise);
        }
    }

    static long deadline() {
        return System.nanoTime() + DEADLINE.toNanos();
    }

    private static <V> KafkaConsumer<String, V> consumer(String bootstrap, String isolation, Deserializer<V> values) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "isolation.level", isolation);
        return new KafkaConsumer<>(config, new StringDeserializer(), values);
    }
}
