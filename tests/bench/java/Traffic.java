import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Produces keyed records with Apache Kafka's Java client and its default settings.
 *
 * <p>Each line of standard input has the options of one run. The process serves all runs of a benchmark, so
 * the JIT compiler compiles the client only once. tests/bench/src/traffic.rs is the same load with
 * librdkafka, and describes the options and the output. The only argument is the path of {@code --stop-file}.
 * Values always have 1 KiB, and there is no TLS.
 *
 * <p>Only this program has {@code --catch-up 1}: one more consumer reads the topic from its start during the
 * measurement, and the measurement ends early when it has read as many records as the topic had before.
 */
public final class Traffic {
    private static final int KEYS = 1_000_000;
    private static final int VALUE_BYTES = 1024;
    /** A prime, so that the values of each pass through the pool start at other positions. */
    private static final int POOL_BYTES = 8_388_593;
    /** The source of the values. A disk that compresses or deduplicates would gain from a repeated one. */
    private static final byte[] POOL = new byte[POOL_BYTES + VALUE_BYTES];
    /** The unacknowledged records of all producers together. They fill the default buffer.memory of one. */
    private static final int UNACKNOWLEDGED_MAX = 32_768;
    /** Timeout for the outstanding records of a run at a fixed rate. */
    private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long STOP_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);

    private final String brokers;
    private final String topic;
    private final int partitions;
    private final int producers;
    private final int consumers;
    private final long rate;
    private final long rampNanos;
    private final long measureNanos;
    private final boolean catchUp;
    private final boolean endToEnd;
    /** The producer's linger.ms, or null for its default. */
    private final String lingerMs;
    /** The same for its batch.size. */
    private final String batchBytes;
    private final Path stopFile;

    private final LongAdder acknowledged = new LongAdder();
    private final LongAdder consumed = new LongAdder();
    private final LongAdder caughtUp = new LongAdder();
    /** At a fixed rate, the latency of each record in nanoseconds, or 0 until it is acknowledged. */
    private final AtomicLongArray latencies;
    /** The same until a consumer receives the record. */
    private final AtomicLongArray receipts;
    private final AtomicReference<Exception> failure = new AtomicReference<>();
    private final CountDownLatch measuring = new CountDownLatch(1);
    private final CountDownLatch backlogRead = new CountDownLatch(1);
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopped;
    private volatile long started;

    private Traffic(String line, Path stopFile) {
        this.stopFile = stopFile;
        String[] words = line.trim().split(" +");
        Map<String, String> options = new HashMap<>();
        for (int at = 0; at + 1 < words.length; at += 2) {
            options.put(words[at], words[at + 1]);
        }
        brokers = options.get("--brokers");
        topic = options.get("--topic");
        partitions = Integer.parseInt(options.get("--partitions"));
        producers = Integer.parseInt(options.get("--producers"));
        consumers = Math.min(partitions, Integer.parseInt(options.get("--consumers")));
        rate = Long.parseLong(options.get("--rate"));
        rampNanos = (long) (Double.parseDouble(options.get("--ramp-seconds")) * 1e9);
        measureNanos = (long) (Double.parseDouble(options.get("--seconds")) * 1e9);
        catchUp = "1".equals(options.get("--catch-up"));
        latencies = new AtomicLongArray(recordsBefore(rampNanos + measureNanos));
        endToEnd = "1".equals(options.get("--end-to-end"));
        receipts = new AtomicLongArray(endToEnd ? latencies.length() : 0);
        lingerMs = options.get("--linger-ms");
        batchBytes = options.get("--batch-bytes");
    }

    public static void main(String[] arguments) {
        new SplittableRandom(0).nextBytes(POOL);
        try (var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                // Collect the previous run's buffers now, so that the collection does not delay this run.
                System.gc();
                System.out.println(new Traffic(line, Path.of(arguments[0])).run());
            }
        } catch (Exception error) {
            System.err.println(error);
            System.exit(1);
        }
    }

    private String run() throws Exception {
        for (int number = 0; number < consumers; number++) {
            startConsumer(number);
        }
        if (catchUp) {
            startCatchUp();
        }
        List<KafkaProducer<byte[], byte[]>> clients = new ArrayList<>();
        Map<String, Object> settings = new HashMap<>(settings());
        if (lingerMs != null) {
            settings.put("linger.ms", lingerMs);
        }
        if (batchBytes != null) {
            settings.put("batch.size", batchBytes);
        }
        for (int number = 0; number < producers; number++) {
            clients.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
        }
        clients.forEach(client -> client.partitionsFor(topic));
        started = System.nanoTime();
        List<Thread> senders = IntStream.range(0, producers)
                .mapToObj(number -> spawn(() -> send(clients.get(number), number)))
                .toList();
        String result = measure();
        Exception error = failure.get();
        stopped = true;
        senders.forEach(Thread::interrupt);
        clients.forEach(client -> client.close(Duration.ZERO));
        for (Thread thread : threads) {
            thread.join();
        }
        if (error != null) {
            throw error;
        }
        return result;
    }

    private String measure() throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(rampNanos);
        long begin = elapsed();
        long acknowledgedBefore = acknowledged.sum();
        long consumedBefore = consumed.sum();
        System.out.println("begin");
        measuring.countDown();
        boolean isOver = false;
        while (!isOver) {
            long remaining = begin + measureNanos - elapsed();
            isOver = backlogRead.await(Math.min(remaining, STOP_CHECK_NANOS), TimeUnit.NANOSECONDS)
                    || remaining <= STOP_CHECK_NANOS
                    || Files.exists(stopFile);
        }
        long end = elapsed();
        long messages = acknowledged.sum() - acknowledgedBefore;
        String counts = String.format(
                Locale.ROOT,
                "\"seconds\":%f,\"messages\":%d,\"bytes\":%d,\"consumed_bytes\":%d,\"catch_up_bytes\":%d",
                (end - begin) / 1e9,
                messages,
                messages * VALUE_BYTES,
                (consumed.sum() - consumedBefore) * VALUE_BYTES,
                caughtUp.sum() * VALUE_BYTES);
        int due = Math.min(recordsBefore(end), latencies.length());
        long completed = endToEnd ? Math.min(acknowledged.sum(), consumed.sum()) : acknowledged.sum();
        System.out.println("end");
        if (rate > 0) {
            counts += ",\"backlog\":" + Math.max(0, due - completed) + percentiles("", latencies, due, end);
        }
        if (endToEnd) {
            counts += percentiles("end_to_end_", receipts, due, end);
        }
        return "{" + counts + "}";
    }

    /** Waits for the records that were due in the measurement, and formats their latencies. */
    private String percentiles(String prefix, AtomicLongArray latencies, int due, long end)
            throws InterruptedException {
        int first = recordsBefore(rampNanos);
        long[] nanos = new long[due - first];
        if (nanos.length == 0) {
            throw new IllegalStateException("no record was due during the measurement");
        }
        int late = 0;
        for (int at = 0; at < nanos.length; at++) {
            while (latencies.get(first + at) == 0 && elapsed() < end + DRAIN_NANOS) {
                Thread.sleep(5);
            }
            nanos[at] = latencies.get(first + at);
            if (nanos[at] == 0) {
                nanos[at] = elapsed() - due(first + at);
                late++;
            }
        }
        Arrays.sort(nanos);
        return String.format(
                Locale.ROOT,
                ",\"%1$sp50_ms\":%2$f,\"%1$sp99_ms\":%3$f,\"%1$sp999_ms\":%4$f,\"%1$smax_ms\":%5$f"
                        + ",\"%1$slate\":%6$d",
                prefix,
                nanos[(nanos.length - 1) / 2] / 1e6,
                nanos[(int) ((nanos.length - 1) * 0.99)] / 1e6,
                nanos[(int) ((nanos.length - 1) * 0.999)] / 1e6,
                nanos[nanos.length - 1] / 1e6,
                late);
    }

    private void send(KafkaProducer<byte[], byte[]> producer, int number) throws InterruptedException {
        SplittableRandom random = new SplittableRandom(number);
        byte[] value = new byte[VALUE_BYTES];
        Semaphore slots = new Semaphore(UNACKNOWLEDGED_MAX / producers);
        for (long next = number; !stopped && (rate == 0 || next < latencies.length()); next += producers) {
            long record = next;
            while (rate > 0 && !stopped && elapsed() < due(record)) {
                LockSupport.parkNanos(due(record) - elapsed());
            }
            slots.acquire();
            // The producer copies the value before send returns.
            System.arraycopy(POOL, (int) (record * VALUE_BYTES % POOL_BYTES), value, 0, VALUE_BYTES);
            ByteBuffer.wrap(value).putLong(record);
            byte[] key = Integer.toString(random.nextInt(KEYS)).getBytes(StandardCharsets.UTF_8);
            producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
                slots.release();
                if (error != null) {
                    failure.compareAndSet(null, error);
                    return;
                }
                acknowledged.increment();
                if (rate > 0) {
                    latencies.set((int) record, Math.max(1, elapsed() - due(record)));
                }
            });
        }
    }

    private void startConsumer(int number) {
        List<TopicPartition> share = share(number, consumers);
        KafkaConsumer<byte[], byte[]> consumer = consumer(share);
        consumer.endOffsets(share).forEach(consumer::seek);
        spawn(() -> {
            try (consumer) {
                while (!stopped) {
                    consumer.poll(POLL_TIMEOUT).forEach(record -> receive(record.value()));
                }
            }
        });
    }

    private void receive(byte[] value) {
        consumed.increment();
        if (endToEnd) {
            int record = (int) ByteBuffer.wrap(value).getLong();
            receipts.set(record, Math.max(1, elapsed() - due(record)));
        }
    }

    private void startCatchUp() {
        List<TopicPartition> all = share(0, 1);
        KafkaConsumer<byte[], byte[]> consumer = consumer(all);
        long backlog = consumer.endOffsets(all).values().stream().mapToLong(Long::longValue).sum();
        all.forEach(partition -> consumer.seek(partition, 0));
        spawn(() -> {
            try (consumer) {
                measuring.await();
                while (!stopped && caughtUp.sum() < backlog) {
                    caughtUp.add(consumer.poll(POLL_TIMEOUT).count());
                }
                backlogRead.countDown();
            }
        });
    }

    /** The partitions of one of {@code count} consumers. */
    private List<TopicPartition> share(int number, int count) {
        return IntStream.range(0, partitions)
                .filter(partition -> partition % count == number)
                .mapToObj(partition -> new TopicPartition(topic, partition))
                .toList();
    }

    private KafkaConsumer<byte[], byte[]> consumer(List<TopicPartition> assignment) {
        var consumer = new KafkaConsumer<>(settings(), new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(assignment);
        return consumer;
    }

    private Map<String, Object> settings() {
        return Map.of("bootstrap.servers", brokers);
    }

    private interface Task {
        void run() throws Exception;
    }

    private Thread spawn(Task task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (Exception error) {
                failure.compareAndSet(null, error);
            }
        });
        threads.add(thread);
        thread.start();
        return thread;
    }

    private long elapsed() {
        return System.nanoTime() - started;
    }

    /** The scheduled send time of a record, in nanoseconds since the start. */
    private long due(long record) {
        return record * 1_000_000_000L / rate;
    }

    private int recordsBefore(long nanos) {
        return Math.toIntExact(nanos * rate / 1_000_000_000L);
    }
}
