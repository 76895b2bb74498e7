package example;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.OneToMany;
import java.util.List;

/** It has no version column, which would notice lost updates by itself. */
@Entity
public class Counter {
    @Id
    private String name;
    private long total;
    @OneToMany
    @JoinColumn(name = "counter_name")
    private List<Label> labels;

    public long total() {
        return total;
    }

    public void increment() {
        total++;
    }

    public List<Label> labels() {
        return labels;
    }
}
