package example;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** Gives a counter a collection that can be out of date. */
@Entity
public class Label {
    @Id
    private long id;
}
