// The part of crowd.rs for the client 0.4.0.

fn connect(secret: &str, fingerprint: &str, addrs: &[String]) -> Result<TicketBroker, TicketError> {
    let identity_fingerprint = std::array::from_fn(|i| u8::from_str_radix(&fingerprint[2 * i..][..2], 16).unwrap());
    let mode = ticketing::BrokerMode::Cluster { identity_fingerprint };
    TicketBroker::builder().addrs(addrs).token(secret).mode(mode).connect()
}

async fn acquire(broker: &TicketBroker, lease: Duration) -> Result<Ticket, TicketError> {
    broker.acquire("key", WAIT, lease, HOLD).await
}

async fn release(ticket: Ticket) -> Result<bool, TicketError> {
    Ok(ticket.release().await? == ticketing::ReleaseOutcome::Released)
}
