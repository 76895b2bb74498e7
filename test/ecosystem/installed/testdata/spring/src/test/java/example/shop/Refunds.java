package example.shop;

import jakarta.persistence.LockModeType;
import java.util.Optional;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Lock;

public interface Refunds extends JpaRepository<Shop.Refund, Long> {
    Optional<Shop.Refund> findByCode(String code);

    @Lock(LockModeType.PESSIMISTIC_WRITE)
    Optional<Shop.Refund> findLockedByCode(String code);
}
