package example;

import org.springframework.data.repository.CrudRepository;

public interface Counters extends CrudRepository<Counter, String> {
}
