package example.bank;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** The first example of docs/SPRING.md. A test in spring_fence_test.go checks that the two agree. */
@Service
public class Bank {
    @Autowired private AccountRepository accounts;
    @Autowired private TransactionFence fence;

    @TicketLock(key = "'account/' + #name", waitAtMost = "30s")
    @Transactional
    public void deposit(String name, long amount) {
        fence.claim();
        accounts.findById(name).orElseThrow().add(amount);
    }
}
