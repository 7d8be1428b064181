package tidemark;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/** Prints a line for each cluster test in the given jars: the jar's name, the class and the method, with tabs. */
public final class Catalog {
    private Catalog() {}

    public static void main(String[] jars) throws IOException, ClassNotFoundException {
        for (String path : jars) {
            try (JarFile jar = new JarFile(path)) {
                for (JarEntry entry : Collections.list(jar.entries())) {
                    if (entry.getName().endsWith(".class") && mentionsClusterTests(jar, entry)) {
                        String suite = entry.getName().replaceAll("\\.class$", "").replace('/', '.');
                        for (Method test : tests(load(suite))) {
                            System.out.println(Path.of(path).getFileName() + "\t" + suite + "\t" + test.getName());
                        }
                    }
                }
            }
        }
    }

    static Class<?> load(String suite) throws ClassNotFoundException {
        return Class.forName(suite, false, Catalog.class.getClassLoader());
    }

    static List<Method> tests(Class<?> suite) {
        if (Modifier.isAbstract(suite.getModifiers())) {
            return List.of();
        }
        return ReflectionSupport.findMethods(suite, Catalog::isClusterTest, HierarchyTraversalMode.TOP_DOWN);
    }

    private static boolean isClusterTest(Method method) {
        return Stream.of(ClusterTest.class, ClusterTests.class, ClusterTemplate.class)
            .anyMatch(method::isAnnotationPresent);
    }

    /** The other classes are not loaded, because some need libraries that are not on the class path. */
    private static boolean mentionsClusterTests(JarFile jar, JarEntry entry) throws IOException {
        try (InputStream bytes = jar.getInputStream(entry)) {
            String constants = new String(bytes.readAllBytes(), StandardCharsets.ISO_8859_1);
            return constants.contains("common/test/api/ClusterTe") || constants.contains("common/test/ClusterInstance");
        }
    }
}
