import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.storm.Config;
import org.apache.storm.LocalCluster;
import org.apache.storm.kafka.bolt.KafkaBolt;
import org.apache.storm.kafka.spout.KafkaSpout;
import org.apache.storm.kafka.spout.KafkaSpoutConfig;
import org.apache.storm.topology.BasicOutputCollector;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseBasicBolt;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.tuple.Values;

/** Reads `flights`, and writes the running count of each destination to `destinations`. */
public final class Destinations {
    private static final ObjectMapper MAPPER = new ObjectMapper();

    public static final class Count extends BaseBasicBolt {
        private final Map<String, Integer> counts = new HashMap<>();

        @Override
        public void execute(Tuple flight, BasicOutputCollector output) {
            String dest = flight.getStringByField("dest");
            output.emit(new Values(dest, counts.merge(dest, 1, Integer::sum).toString()));
        }

        @Override
        public void declareOutputFields(OutputFieldsDeclarer declarer) {
            declarer.declare(new Fields("key", "message"));
        }
    }

    public static void main(String[] arguments) throws Exception {
        var spout = KafkaSpoutConfig.builder(arguments[0], "flights")
                .setProp("group.id", "destinations")
                .setRecordTranslator(record -> new Values(destination(record.value())), new Fields("dest"))
                .build();
        var producer = new Properties();
        producer.put("bootstrap.servers", arguments[0]);
        producer.put("key.serializer", StringSerializer.class.getName());
        producer.put("value.serializer", StringSerializer.class.getName());
        var bolt = new KafkaBolt<String, String>().withProducerProperties(producer)
                .withTopicSelector("destinations");

        var topology = new TopologyBuilder();
        topology.setSpout("flights", new KafkaSpout<>(spout));
        topology.setBolt("count", new Count(), 2).fieldsGrouping("flights", new Fields("dest"));
        topology.setBolt("write", bolt).globalGrouping("count");

        var cluster = new LocalCluster.Builder().withSupervisors(1)
                .withDaemonConf(Config.STORM_LOCAL_HOSTNAME, "127.0.0.1")
                .withDaemonConf(Config.STORM_ZOOKEEPER_SERVERS, List.of("127.0.0.1"))
                .withDaemonConf(Config.STORM_ZOOKEEPER_PORT, Integer.valueOf(arguments[1]))
                .build();
        cluster.submitTopology("destinations", new Config(), topology.createTopology());
        Thread.currentThread().join();
    }

    private static String destination(String flight) {
        try {
            return MAPPER.readTree(flight).get("dest").asText();
        } catch (JsonProcessingException error) {
            throw new UncheckedIOException(error);
        }
    }
}
