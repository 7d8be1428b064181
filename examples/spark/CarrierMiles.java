import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Reads the new records of `flights`, writes each carrier's total miles to `miles`, and exits. */
public final class CarrierMiles {
    public static void main(String[] arguments) throws Exception {
        var spark = SparkSession.builder().master("local[2]")
                .config("spark.driver.host", "127.0.0.1")
                .config("spark.driver.bindAddress", "127.0.0.1")
                .config("spark.ui.enabled", false)
                .config("spark.sql.shuffle.partitions", 2)
                .getOrCreate();

        spark.readStream().format("kafka")
                .option("kafka.bootstrap.servers", arguments[0])
                .option("subscribe", "flights")
                .option("startingOffsets", "earliest")
                .load()
                .selectExpr("from_json(string(value), 'carrier STRING, miles LONG') AS flight")
                .select("flight.*")
                .groupBy("carrier").sum("miles")
                .selectExpr("carrier AS key", "string(`sum(miles)`) AS value")
                .writeStream().format("kafka")
                .option("kafka.bootstrap.servers", arguments[0])
                .option("topic", "miles")
                .option("checkpointLocation", "spark-checkpoint")
                .outputMode("update")
                .trigger(Trigger.AvailableNow())
                .start()
                .awaitTermination();
        spark.stop();
    }
}
