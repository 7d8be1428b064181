import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The transactional read-process-write workload of a chaos run, on Apache Kafka's Java client, which uses the
 * second protocol of KIP-890. transactions.py describes the workload and has the same options.
 */
public final class Transactions {
    private static final int PROCESSORS = 2;
    private static final int TRANSACTION_TIMEOUT_MS = 15_000;
    private static final int SESSION_TIMEOUT_MS = 10_000;
    /** The timeout of one call to a producer. */
    private static final int CALL_MS = 20_000;
    /** The time for the last stable offsets to catch up, and then for the processors. */
    private static final Duration CATCH_UP = Duration.ofSeconds(60);
    /** The pause between input transactions, and the timeout of a poll. */
    private static final Duration INTERVAL = Duration.ofMillis(100);
    private static final double ABORTED_SHARE = 0.15;
    private static final double ABANDONED_SHARE = 0.02;

    private final String bootstrap;
    private final String input;
    private final String output;
    private final int partitions;
    private final PrintStream history;
    private final AtomicInteger numbers = new AtomicInteger();
    private final Set<String> processed = ConcurrentHashMap.newKeySet();
    private volatile boolean inputEnded;
    private volatile boolean processingEnded;

    private Transactions(Map<String, String> options) throws IOException {
        bootstrap = options.get("--bootstrap");
        input = options.get("--input");
        output = options.get("--output");
        partitions = Integer.parseInt(options.get("--partitions"));
        history = new PrintStream(options.get("--history"));
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, String> options = new HashMap<>();
        for (int at = 0; at + 1 < arguments.length; at += 2) {
            options.put(arguments[at], arguments[at + 1]);
        }
        new Transactions(options).run();
    }

    private void run() throws Exception {
        Thread feeder = spawn(this::feed);
        List<Thread> others = new ArrayList<>(List.of(spawn(this::watch)));
        IntStream.range(0, PROCESSORS).forEach(number -> others.add(spawn(() -> process("processor-" + number))));
        System.in.transferTo(OutputStream.nullOutputStream());
        inputEnded = true;
        feeder.join();
        Set<String> inputs = readAll(input);
        long deadline = System.nanoTime() + CATCH_UP.toNanos();
        while (!processed.containsAll(inputs) && System.nanoTime() < deadline) {
            pause();
        }
        processingEnded = true;
        for (Thread thread : others) {
            thread.join();
        }
        readAll(output);
    }

    private synchronized void record(String event, String fields) {
        history.println("{\"event\":" + quoted(event) + "," + fields + "}");
        history.flush();
    }

    private void recordOutcome(String event, String transaction) {
        record(event, "\"transaction\":" + quoted(transaction));
    }

    private void feed() {
        for (boolean isLast = false; !isLast; pause()) {
            isLast = inputEnded;
            KafkaProducer<String, String> producer = producer("feeder");
            try {
                producer.initTransactions();
                while (true) {
                    isLast = inputEnded;
                    int records = ThreadLocalRandom.current().nextInt(1, 7);
                    String transaction = write(producer, input, Collections.nCopies(records, ""));
                    if (isLast || chance(ABANDONED_SHARE)) {
                        producer.flush();
                        break;
                    }
                    end(producer, transaction);
                    pause();
                }
            } catch (KafkaException error) {
                System.err.println("feeder: " + error);
            }
            // With a timeout of zero, the producer does not abort its open transaction.
            producer.close(Duration.ZERO);
        }
    }

    /** Processes input. After an error, the next consumer resumes at the committed offsets. */
    private void process(String name) {
        while (!processingEnded) {
            KafkaProducer<String, String> producer = producer(name);
            try (var consumer = consumer("read_committed")) {
                producer.initTransactions();
                consumer.subscribe(List.of(input));
                while (!processingEnded) {
                    List<ConsumerRecord<String, String>> batch = poll(consumer, false);
                    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                    batch.forEach(read -> offsets.put(partitionOf(read), new OffsetAndMetadata(read.offset() + 1)));
                    List<String> suffixes = batch.stream().map(read -> ":" + read.value()).toList();
                    for (boolean isDone = batch.isEmpty(); !isDone; ) {
                        String transaction = write(producer, output, suffixes);
                        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                        isDone = end(producer, transaction);
                    }
                }
            } catch (KafkaException error) {
                System.err.println(name + ": " + error);
                pause();
            }
            producer.close(Duration.ZERO);
        }
    }

    private void watch() {
        try (var consumer = consumer("read_committed")) {
            List<TopicPartition> all = new ArrayList<>(partitionsOf(input));
            all.addAll(partitionsOf(output));
            consumer.assign(all);
            all.forEach(partition -> consumer.seek(partition, 0));
            while (!processingEnded) {
                for (var read : poll(consumer, false)) {
                    if (read.topic().equals(output)) {
                        processed.add(read.value().substring(read.value().indexOf(':') + 1));
                    }
                }
            }
        }
    }

    /** Begins a transaction with one record for each suffix, and returns its name. */
    private String write(KafkaProducer<String, String> producer, String topic, List<String> suffixes) {
        int number = numbers.incrementAndGet();
        String transaction = "t" + number;
        List<String> values = IntStream.range(0, suffixes.size())
                .mapToObj(index -> transaction + "/" + index + suffixes.get(index))
                .toList();
        String list = values.stream().map(Transactions::quoted).collect(Collectors.joining(",", "[", "]"));
        record("write", "\"transaction\":" + quoted(transaction) + ",\"values\":" + list);
        producer.beginTransaction();
        for (int index = 0; index < values.size(); index++) {
            producer.send(new ProducerRecord<>(topic, (number + index) % partitions, null, values.get(index)));
        }
        return transaction;
    }

    /** Commits or aborts at random. Returns whether it committed. */
    private boolean end(KafkaProducer<String, String> producer, String transaction) {
        if (chance(ABORTED_SHARE)) {
            // An abort drops the records that have not been sent yet.
            producer.flush();
            producer.abortTransaction();
            recordOutcome("aborted", transaction);
            return false;
        }
        recordOutcome("commit", transaction);
        producer.commitTransaction();
        recordOutcome("committed", transaction);
        return true;
    }

    private List<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> consumer, boolean isFinal) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        consumer.poll(INTERVAL).forEach(records::add);
        for (var read : records) {
            String at = "\"partition\":" + quoted(partitionOf(read).toString()) + ",\"offset\":" + read.offset();
            record("read", at + ",\"value\":" + quoted(read.value()) + ",\"is_final\":" + isFinal);
        }
        return records;
    }

    /** Waits until no transaction is open in a topic, then returns its committed values. */
    private Set<String> readAll(String topic) {
        List<TopicPartition> all = partitionsOf(topic);
        try (var consumer = consumer("read_committed"); var uncommitted = consumer("read_uncommitted")) {
            Map<TopicPartition, Long> ends = new HashMap<>();
            Map<TopicPartition, Long> stable = new HashMap<>();
            long deadline = System.nanoTime() + CATCH_UP.toNanos();
            do {
                pause();
                ends.putAll(uncommitted.endOffsets(all));
                stable.putAll(consumer.endOffsets(all));
            } while (!stable.equals(ends) && System.nanoTime() < deadline);
            for (TopicPartition partition : all) {
                String offsets = ",\"last_stable_offset\":" + stable.get(partition) + ",\"high_watermark\":" + ends.get(partition);
                record("end", "\"partition\":" + quoted(partition.toString()) + offsets);
            }
            consumer.assign(all);
            all.forEach(partition -> consumer.seek(partition, 0));
            Set<String> values = new HashSet<>();
            deadline = System.nanoTime() + CATCH_UP.toNanos();
            while (all.stream().anyMatch(partition -> consumer.position(partition) < stable.get(partition))) {
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException(topic + " was not read to its end");
                }
                poll(consumer, true).forEach(read -> values.add(read.value()));
            }
            return values;
        }
    }

    private KafkaProducer<String, String> producer(String name) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", bootstrap,
                "reconnect.backoff.max.ms", 200,
                "transactional.id", input + "-" + name,
                "transaction.timeout.ms", TRANSACTION_TIMEOUT_MS,
                "max.block.ms", CALL_MS,
                "request.timeout.ms", CALL_MS / 4,
                "delivery.timeout.ms", CALL_MS);
        return new KafkaProducer<>(withLogin(settings), new StringSerializer(), new StringSerializer());
    }

    private KafkaConsumer<String, String> consumer(String isolation) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", bootstrap,
                "reconnect.backoff.max.ms", 200,
                "group.id", input,
                "enable.auto.commit", false,
                "auto.offset.reset", "earliest",
                "session.timeout.ms", SESSION_TIMEOUT_MS,
                "heartbeat.interval.ms", 1000,
                "isolation.level", isolation);
        return new KafkaConsumer<>(withLogin(settings), new StringDeserializer(), new StringDeserializer());
    }

    /** Adds the login of a run with --secure. tests/chaos/src/security.rs sets the variables. */
    private static Map<String, Object> withLogin(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        if (System.getenv("CHAOS_USER") != null) {
            all.put("security.protocol", "SASL_SSL");
            all.put("ssl.truststore.type", "PEM");
            all.put("ssl.truststore.location", System.getenv("CHAOS_CA_FILE"));
            all.put("sasl.mechanism", "SCRAM-SHA-512");
            all.put("sasl.jaas.config", String.format(
                    "org.apache.kafka.common.security.scram.ScramLoginModule required username='%s' password='%s';",
                    System.getenv("CHAOS_USER"), System.getenv("CHAOS_PASSWORD")));
        }
        return all;
    }

    private List<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, partitions).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
    }

    private static TopicPartition partitionOf(ConsumerRecord<String, String> read) {
        return new TopicPartition(read.topic(), read.partition());
    }

    /** A JSON string. The workload's own names and values need no escapes. */
    private static String quoted(String text) {
        return "\"" + String.valueOf(text).replaceAll("[^\\w./:-]", "?") + "\"";
    }

    private static boolean chance(double share) {
        return ThreadLocalRandom.current().nextDouble() < share;
    }

    private static void pause() {
        LockSupport.parkNanos(INTERVAL.toNanos());
    }

    /** Starts a thread. An exception in it ends the process. */
    private static Thread spawn(Runnable task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler((failed, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        thread.start();
        return thread;
    }
}
