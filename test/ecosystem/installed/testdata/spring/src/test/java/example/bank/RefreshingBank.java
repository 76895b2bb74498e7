package example.bank;

import jakarta.persistence.EntityManager;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** The second example of docs/SPRING.md. A test in spring_fence_test.go checks that the two agree. */
@Service
public class RefreshingBank {
    @Autowired private AccountRepository accounts;
    @Autowired private EntityManager entities;
    @Autowired private TransactionFence fence;

    @TicketLock(key = "'account/' + #name", waitAtMost = "30s")
    @Transactional
    public void deposit(String name, long amount) {
        fence.claim();
        entities.flush();             // the refresh would discard unflushed changes
        Account account = accounts.findById(name).orElseThrow();
        entities.refresh(account);    // it replaces the account's collections too
        account.add(amount);
    }
}
