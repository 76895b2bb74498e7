-- The tables of example.shop.Shop, for PostgreSQL and MariaDB, with the rows that each test begins with.
CREATE TABLE IF NOT EXISTS refund (id bigint PRIMARY KEY, version bigint, amount bigint);
CREATE TABLE IF NOT EXISTS cart (id bigint PRIMARY KEY, total bigint, city varchar(20));
CREATE TABLE IF NOT EXISTS cart_item (cart_id bigint, item varchar(20));
CREATE TABLE IF NOT EXISTS line (id bigint PRIMARY KEY, amount bigint, cart_id bigint);
CREATE TABLE IF NOT EXISTS product (id bigint PRIMARY KEY, version bigint, cents bigint);
CREATE TABLE IF NOT EXISTS payment (id bigint PRIMARY KEY, amount bigint);

DELETE FROM refund; INSERT INTO refund VALUES (1, 0, 10), (2, 0, 10);
DELETE FROM cart; INSERT INTO cart VALUES (1, 10, 'old');
DELETE FROM cart_item; INSERT INTO cart_item VALUES (1, 'a'), (1, 'b');
DELETE FROM line; INSERT INTO line VALUES (1, 10, 1), (2, 20, 1);
DELETE FROM product; INSERT INTO product VALUES (1, 0, 10);
DELETE FROM payment; INSERT INTO payment VALUES (1, 10);
