import java.util.Properties;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs a Kafka node and the tools that the tests use most, so that the JVM can archive their classes. The arguments
 * are the node's server.properties and its address. See tests/src/class_archive.rs.
 */
public class LoadClasses {
    public static void main(String[] args) {
        // Each tool ends by calling Exit.
        Exit.setExitProcedure((code, message) -> {});
        try {
            runNodeAndTools(args[0], args[1]);
            System.exit(0);
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    static void runNodeAndTools(String config, String address) throws Exception {
        kafka.tools.StorageTool.main(new String[] {"format", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c", config});
        Properties settings = Utils.loadProps(config);
        new KafkaRaftServer(KafkaConfig.fromProps(settings), Time.SYSTEM).startup();
        String server = "--bootstrap-server " + address, tools = "org.apache.kafka.tools.";
        run(tools + "TopicCommand", server + " --create --topic t");
        run(tools + "TopicCommand", server + " --describe");
        run(tools + "MetadataQuorumCommand", server + " describe --status");
        run(tools + "FeatureCommand", server + " describe");
        run(tools + "TransactionsCommand", server + " list");
        run(tools + "consumer.group.ConsumerGroupCommand", server + " --list");
        run(tools + "ConfigCommand", server + " --alter --broker 1 --add-config message.max.bytes=2000");
    }

    static void run(String tool, String arguments) throws Exception {
        Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) arguments.split(" "));
    }
}
