import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.main.Main;

/** Posts each new CSV file on an FTP server to a topic. The broker converts it to the topic's schema. */
public final class FtpToTopic extends RouteBuilder {
    @Override
    public void configure() {
        from("ftp://127.0.0.1:{{env:FTP_PORT}}?passiveMode=true&binary=true&includeExt=csv&noop=true")
                .convertBodyTo(byte[].class)
                .setHeader("Content-Type", constant("text/csv"))
                .to("http://{{env:BROKER}}/topics/flights/records?httpMethod=POST")
                .log("${file:name}: ${body}");
    }

    public static void main(String[] arguments) throws Exception {
        var camel = new Main();
        camel.configure().addRoutesBuilder(new FtpToTopic());
        camel.run();
    }
}
