package wallets;

import jakarta.persistence.AttributeConverter;

/** A converted value that programs change in place. */
public class Settings {
    private long flags;

    Amounts amounts() {
        return Amounts.inField(() -> flags, sum -> flags = sum);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Settings settings && settings.flags == flags;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(flags);
    }

    public static class AsNumber implements AttributeConverter<Settings, Long> {
        @Override
        public Long convertToDatabaseColumn(Settings settings) {
            return settings == null ? null : settings.flags;
        }

        @Override
        public Settings convertToEntityAttribute(Long flags) {
            if (flags == null) {
                return null;
            }
            Settings settings = new Settings();
            settings.flags = flags;
            return settings;
        }
    }
}
