import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

/** Runs a NameNode and a DataNode, which MiniDFSCluster binds to 127.0.0.1. */
public final class MiniCluster {
    public static void main(String[] arguments) throws Exception {
        new MiniDFSCluster.Builder(new Configuration(), new File("hdfs-data").getAbsoluteFile())
                .nameNodePort(Integer.parseInt(arguments[0]))
                .nameNodeHttpPort(Integer.parseInt(arguments[1]))
                .build()
                .waitActive();
        new File("hdfs-ready").createNewFile();
        Thread.currentThread().join();
    }
}
