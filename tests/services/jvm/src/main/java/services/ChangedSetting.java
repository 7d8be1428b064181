package services;

import java.util.HashMap;
import java.util.Map;

/** Gives a client the setting with which score.py generates a bug. */
final class ChangedSetting {
    private ChangedSetting() { }

    static Map<String, Object> apply(Map<?, ?> settings) {
        var changed = new HashMap<String, Object>();
        settings.forEach((key, value) -> changed.put(key.toString(), value));
        String setting = System.getenv("CHANGED_SETTING");
        if (setting != null) {
            String[] parts = setting.split("=", 2);
            changed.put(parts[0], parts[1]);
        }
        return changed;
    }
}
