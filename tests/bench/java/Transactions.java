import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Commits transactions with Apache Kafka's Java client and its default settings. Each transaction has ten
 * records of 1 KiB, spread over the topic's partitions. A producer begins one when its last is committed.
 *
 * <p>Each line of standard input has the options of one run: {@code --brokers B --topic T --partitions P
 * --ramp-seconds R}, and one of these:
 *
 * <ul>
 *   <li>{@code --producers N --seconds S} measures the commit rate, and the latency from the beginning of a
 *       transaction to the acknowledgement of its commit.
 *   <li>{@code --kill PID,...} has the process IDs of nodes 1, 2 and so on. It kills the transaction
 *       coordinator of one producer, and measures the time until a transaction that began after the kill is
 *       committed. That coordinator is not the active controller, whose failover has its own benchmark.
 * </ul>
 *
 * <p>A run prints the lines "begin" and "end" around its measurement, and then its result as JSON.
 */
public final class Transactions {
    private static final int RECORDS = 10;
    private static final int VALUE_BYTES = 1024;
    /** The most transactional ids to try in the search for a coordinator that is not the active controller. */
    private static final int IDS_MAX = 50;

    private final Map<String, String> options = new HashMap<>();
    private final byte[] value = new byte[VALUE_BYTES];
    private final String topic;
    private final int partitions;
    private final long rampNanos;
    private volatile boolean stopped;

    /** The times at which a transaction began and at which its commit was acknowledged. */
    private record Commit(long began, long ended) {}

    private Transactions(String line) {
        String[] words = line.trim().split(" +");
        for (int at = 0; at + 1 < words.length; at += 2) {
            options.put(words[at], words[at + 1]);
        }
        topic = options.get("--topic");
        partitions = Integer.parseInt(options.get("--partitions"));
        rampNanos = nanos("--ramp-seconds");
        new SplittableRandom(1).nextBytes(value);
    }

    public static void main(String[] arguments) {
        ExecutorService threads = Executors.newCachedThreadPool();
        try (var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                // Collect the previous run's buffers now, so that the collection does not delay this run.
                System.gc();
                Transactions run = new Transactions(line);
                System.out.println(run.options.containsKey("--kill") ? run.failover(threads) : run.rate(threads));
            }
        } catch (Exception error) {
            System.err.println(error);
            System.exit(1);
        }
        threads.shutdown();
    }

    private String rate(ExecutorService threads) throws Exception {
        List<Future<KafkaProducer<byte[], byte[]>>> starting = new ArrayList<>();
        for (int number = 0; number < Integer.parseInt(options.get("--producers")); number++) {
            String id = "bench-" + number;
            starting.add(threads.submit(() -> producer(id)));
        }
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        for (var producer : starting) {
            producers.add(producer.get());
        }
        var running = producers.stream().map(producer -> threads.submit(() -> commitUntilStopped(producer))).toList();
        TimeUnit.NANOSECONDS.sleep(rampNanos);
        System.out.println("begin");
        long begin = System.nanoTime();
        TimeUnit.NANOSECONDS.sleep(nanos("--seconds"));
        long end = System.nanoTime();
        System.out.println("end");
        stopped = true;
        List<Commit> commits = new ArrayList<>();
        for (var producer : running) {
            commits.addAll(producer.get());
        }
        producers.forEach(KafkaProducer::close);
        long count = commits.stream().filter(commit -> commit.ended >= begin && commit.ended < end).count();
        // A transaction that is still open at the end counts too, so that a stall cannot hide.
        long[] nanos = commits.stream()
                .filter(commit -> commit.ended >= begin && commit.began < end)
                .mapToLong(commit -> commit.ended - commit.began)
                .sorted()
                .toArray();
        return String.format(
                Locale.ROOT,
                "{\"seconds\":%f,\"commits\":%d,\"p50_ms\":%f,\"p99_ms\":%f}",
                (end - begin) / 1e9,
                count,
                nanos[(nanos.length - 1) / 2] / 1e6,
                nanos[(int) ((nanos.length - 1) * 0.99)] / 1e6);
    }

    private String failover(ExecutorService threads) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", options.get("--brokers")))) {
            int controller = admin.describeMetadataQuorum().quorumInfo().get().leaderId();
            for (int number = 0; number < IDS_MAX; number++) {
                String id = "failover-" + number;
                try (var producer = producer(id)) {
                    int coordinator = admin.describeTransactions(List.of(id)).description(id).get().coordinatorId();
                    if (coordinator != controller) {
                        return kill(coordinator, producer, threads);
                    }
                }
            }
        }
        throw new IllegalStateException("the active controller coordinates all " + IDS_MAX + " transactional ids");
    }

    private String kill(int node, KafkaProducer<byte[], byte[]> producer, ExecutorService threads) throws Exception {
        long pid = Long.parseLong(options.get("--kill").split(",")[node - 1]);
        ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
        commit(producer);
        Future<Long> resumed = threads.submit(() -> {
            commitUntilStopped(producer);
            return commit(producer).ended;
        });
        TimeUnit.NANOSECONDS.sleep(rampNanos);
        System.out.println("begin");
        long killed = System.nanoTime();
        if (!process.destroyForcibly()) {
            throw new IllegalStateException("cannot kill node " + node);
        }
        stopped = true;
        long nanos = resumed.get() - killed;
        System.out.println("end");
        return String.format(
                Locale.ROOT, "{\"seconds\":%f,\"resumed_ms\":%f,\"victim\":%d}", nanos / 1e9, nanos / 1e6, node);
    }

    private KafkaProducer<byte[], byte[]> producer(String id) {
        Map<String, Object> settings = Map.of("bootstrap.servers", options.get("--brokers"), "transactional.id", id);
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        producer.partitionsFor(topic);
        return producer;
    }

    private List<Commit> commitUntilStopped(KafkaProducer<byte[], byte[]> producer) {
        List<Commit> commits = new ArrayList<>();
        while (!stopped) {
            commits.add(commit(producer));
        }
        return commits;
    }

    private Commit commit(KafkaProducer<byte[], byte[]> producer) {
        long began = System.nanoTime();
        producer.beginTransaction();
        for (int record = 0; record < RECORDS; record++) {
            producer.send(new ProducerRecord<>(topic, record % partitions, null, value));
        }
        // The commit would wait for the records too, but the client's sender thread looks for unsent records
        // before it takes its next request. It can then send EndTxn first, which fails with INVALID_TXN_STATE.
        producer.flush();
        producer.commitTransaction();
        return new Commit(began, System.nanoTime());
    }

    private long nanos(String option) {
        return (long) (Double.parseDouble(options.get(option)) * 1e9);
    }
}
