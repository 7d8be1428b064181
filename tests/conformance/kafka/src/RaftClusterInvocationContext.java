package org.apache.kafka.common.test.junit;

import java.util.Collections;
import java.util.List;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.Type;
import org.apache.kafka.server.common.MetadataVersion;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.Extension;
import org.junit.jupiter.api.extension.TestTemplateInvocationContext;
import tidemark.TidemarkCluster;

/**
 * Gives a {@code @ClusterTest} a Tidemark cluster. Kafka's test framework has no extension point for that, so this
 * class has the name of the one that starts Kafka. The order of the class path selects one of the two.
 */
public final class RaftClusterInvocationContext implements TestTemplateInvocationContext {
    private final String name;
    private final ClusterConfig config;
    private final Type type;

    public RaftClusterInvocationContext(String name, ClusterConfig config, boolean combined) {
        this.name = name;
        // The tests' default is the unstable version of Kafka's next release.
        MetadataVersion version = Collections.min(List.of(config.metadataVersion(), MetadataVersion.LATEST_PRODUCTION));
        this.config = ClusterConfig.builder(config).setMetadataVersion(version).build();
        this.type = combined ? Type.CO_KRAFT : Type.KRAFT;
    }

    @Override
    public String getDisplayName(int index) {
        return name + " [" + index + "] " + type;
    }

    @Override
    public List<Extension> getAdditionalExtensions() {
        TidemarkCluster cluster = new TidemarkCluster(config, type);
        BeforeEachCallback start = context -> {
            if (config.isAutoStart()) {
                cluster.start();
            }
        };
        AfterEachCallback stop = context -> cluster.stop();
        return List.of(start, stop, new ClusterInstanceParameterResolver(cluster));
    }
}
