package tidemark;

import java.util.HashMap;
import java.util.Map;
import org.mockito.MockMakers;
import org.mockito.Mockito;
import org.mockito.invocation.InvocationOnMock;
import org.mockito.stubbing.Answer;

/** Builds an object of one of Kafka's server classes. A test that calls an undefined method is not applicable. */
final class StandIn<T> {
    private final Class<T> type;
    private final Map<String, Answer<?>> methods = new HashMap<>();

    StandIn(Class<T> type) {
        this.type = type;
        methods.put("toString", call -> type.getSimpleName());
    }

    StandIn<T> returning(String method, Answer<?> result) {
        methods.put(method, result);
        return this;
    }

    StandIn<T> running(String method, Runnable action) {
        return returning(method, call -> {
            action.run();
            return null;
        });
    }

    T build() {
        // The default mock maker rewrites classes with an agent, which takes seconds.
        return Mockito.mock(
            type, Mockito.withSettings().mockMaker(MockMakers.SUBCLASS).stubOnly().defaultAnswer(this::answer));
    }

    private Object answer(InvocationOnMock call) throws Throwable {
        String method = call.getMethod().getName();
        if (!methods.containsKey(method)) {
            throw new NotApplicable("calls `" + type.getSimpleName() + "." + method + "` inside the server");
        }
        return methods.get(method).answer(call);
    }
}
