package tidemark;

/**
 * Ends a test that needs something that a Tidemark process cannot offer. It is an error because Kafka's tests retry
 * after exceptions and failed assertions.
 */
final class NotApplicable extends Error {
    static final String COMBINED_NODE = "stops only the broker of a combined node";

    private static final long serialVersionUID = 1;

    NotApplicable(String need) {
        super(need);
    }
}
