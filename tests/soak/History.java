package soak;

import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** Records the events of a workload in the format of events.py. The member is the name of the thread. */
record History(String workload) {
    private static final PrintStream FILE = open();

    private static PrintStream open() {
        try {
            return new PrintStream(new FileOutputStream("java.tsv"));
        } catch (FileNotFoundException error) {
            throw new UncheckedIOException(error);
        }
    }

    void add(String kind, int partition, long offset, long number, String key, String detail) {
        FILE.print(workload + "\t" + kind + "\t" + partition + "\t" + offset + "\t" + number + "\t" + key + "\t"
            + detail + "\t" + Thread.currentThread().getName() + "\t"
            + BigDecimal.valueOf(System.currentTimeMillis(), 3) + "\n");
    }

    void add(String kind) {
        add(kind, -1, -1);
    }

    void add(String kind, int partition, long offset) {
        add(kind, partition, offset, -1, "", "");
    }

    void add(String kind, ConsumerRecord<String, String> record) {
        add(kind, record.partition(), record.offset(), Producers.number(record.value()), record.key(), "");
    }

    void add(String kind, Throwable error) {
        Throwable cause = error;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        add(kind, -1, -1, -1, cause.getClass().getSimpleName(), cause.toString().replaceAll("\\s+", " "));
        error.printStackTrace();
    }
}
