-- Tokens are too large for INTEGER.
ALTER TABLE accounts ADD token BIGINT NOT NULL DEFAULT 0;
