package services;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

/** Turns each claim into a payout in a transaction, and writes one bank transfer file for each payout. */
@Configuration(proxyBeanMethods = false)
@EnableKafka
public class Payouts {
    private static final String SERVERS = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
    private static final Path TRANSFERS = Path.of(System.getenv("TIDEMARK_SIM_DIR"), "transfers");
    private static boolean fixed;

    public static void main(String[] args) throws IOException, InterruptedException {
        fixed = List.of(args).contains("--fixed");
        Files.createDirectories(TRANSFERS);
        var context = new AnnotationConfigApplicationContext(Payouts.class, Listeners.class);
        context.registerShutdownHook();
        var approval = context.getBean(KafkaListenerEndpointRegistry.class).getListenerContainer("approval");
        for (; !context.isClosed(); Thread.sleep(1000)) {
            if (!approval.isRunning() || !approval.isInExpectedState() || !approval.isChildRunning()) {
                approval.stop();
                approval.start();
            }
        }
    }

    @Bean
    DefaultKafkaProducerFactory<String, String> producers() {
        var producers = new DefaultKafkaProducerFactory<>(
                Map.of("bootstrap.servers", SERVERS, "transaction.timeout.ms", 15_000),
                new StringSerializer(), new StringSerializer());
        producers.setTransactionIdPrefix("payouts-" + System.getenv("TIDEMARK_SIM_INSTANCE") + "-");
        return producers;
    }

    @Bean
    KafkaTemplate<String, String> template(ProducerFactory<String, String> producers) {
        return new KafkaTemplate<>(producers);
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> transactional(ProducerFactory<String, String> producers) {
        var factory = containers();
        factory.setBatchListener(true);
        factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        // A commit that timed out may have succeeded. After any failure the container stops, and main starts a
        // new consumer, which resumes from the committed offsets.
        factory.getContainerProperties().setStopContainerWhenFenced(true);
        factory.setAfterRollbackProcessor((records, consumer, container, error, recoverable, mode) ->
                container.stop(() -> { }));
        return factory;
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        var factory = containers();
        factory.setCommonErrorHandler(new DefaultErrorHandler(new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS)));
        return factory;
    }

    private static ConcurrentKafkaListenerContainerFactory<String, String> containers() {
        var settings = new HashMap<String, Object>(
                Map.of("bootstrap.servers", SERVERS, "auto.offset.reset", "earliest"));
        if (fixed) {
            settings.put("isolation.level", "read_committed");
        }
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        factory.setConsumerFactory(
                new DefaultKafkaConsumerFactory<>(
                        ChangedSetting.apply(settings), StringDeserializer::new, StringDeserializer::new));
        return factory;
    }

    record Listeners(KafkaTemplate<String, String> template) {
        @KafkaListener(id = "approval", topics = "claims", containerFactory = "transactional")
        void approve(List<ConsumerRecord<String, String>> claims) {
            for (var claim : claims) {
                template.send("payouts", UUID.randomUUID().toString(), claim.key() + " " + claim.value());
            }
        }

        /** The file has the payout's ID as its name, so a second delivery of a payout changes nothing. */
        @KafkaListener(id = "transfers", topics = "payouts")
        void transfer(ConsumerRecord<String, String> payout) throws IOException {
            Path draft = Files.writeString(Files.createTempFile(TRANSFERS, payout.key(), ".tmp"), payout.value());
            Files.move(draft, TRANSFERS.resolve(payout.key() + ".transfer"), StandardCopyOption.ATOMIC_MOVE);
        }
    }
}
