package example.shop;

import org.springframework.data.jpa.repository.JpaRepository;

public interface Refunds extends JpaRepository<Shop.Refund, Long> {
}
