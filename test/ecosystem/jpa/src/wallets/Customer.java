package wallets;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.Convert;
import jakarta.persistence.Entity;

/** An account with a converted value that has no equals(). Hibernate takes it for changed at every flush, and writes it. */
@Entity
public class Customer extends Account {
    @Convert(converter = ColourAsText.class)
    private Colour colour = new Colour("red");

    public static class Colour {
        private final String name;

        Colour(String name) {
            this.name = name;
        }
    }

    public static class ColourAsText implements AttributeConverter<Colour, String> {
        @Override
        public String convertToDatabaseColumn(Colour colour) {
            return colour == null ? null : colour.name;
        }

        @Override
        public Colour convertToEntityAttribute(String name) {
            return name == null ? null : new Colour(name);
        }
    }
}
