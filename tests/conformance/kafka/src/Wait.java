package tidemark;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.errors.InterruptException;

/** Polls a condition. */
final class Wait {
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private Wait() {}

    /** Returns when the condition holds. A failed connection counts as false. */
    static void until(String subject, BooleanSupplier condition) {
        UncheckedIOException lastFailure = null;
        for (long start = System.nanoTime(); System.nanoTime() - start < TIMEOUT.toNanos(); ) {
            try {
                if (condition.getAsBoolean()) {
                    return;
                }
            } catch (UncheckedIOException e) {
                lastFailure = e;
            }
            try {
                Thread.sleep(50);
            } catch (InterruptedException e) {
                throw new InterruptException("interrupted while waiting for " + subject, e);
            }
        }
        throw new AssertionError("timeout while waiting for " + subject, lastFailure);
    }
}
