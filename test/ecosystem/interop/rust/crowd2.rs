// The part of crowd.rs for the client 0.3.0.

fn connect(secret: &str, _fingerprint: &str, addrs: &[String]) -> Result<TicketBroker, TicketError> {
    TicketBroker::builder().addrs(addrs).token(secret).connect()
}

async fn acquire(broker: &TicketBroker, lease: Duration) -> Result<Ticket, TicketError> {
    broker.acquire("key", WAIT, lease).await
}

async fn release(ticket: Ticket) -> Result<bool, TicketError> {
    ticket.release().await
}
