"""Install pytest-django, and run `pytest --ds=mysite.settings bank`.

The fixture lock_server comes with ticketlock. For `manage.py test`, start `ticketd serve --memory --grant-after 0`
yourself, and name it in TICKET_ADDR.
"""

import pytest

from . import views
from .models import Account

pytestmark = pytest.mark.django_db(transaction=True)  # real commits, as in production


@pytest.fixture(autouse=True)
def accounts():
    Account.objects.bulk_create([Account("alice", 100), Account("bob", 100)])


def pay(client, amount):
    return client.post("/transfer", {"source": "alice", "target": "bob", "amount": amount}).status_code


def balances():
    return dict(Account.objects.values_list("name", "balance"))


def test_transfer(client, lock_server):
    assert pay(client, 10) == 200
    assert balances() == {"alice": 90, "bob": 110}


def test_a_former_holder_is_refused(client, lock_server, monkeypatch):
    def be_overtaken():
        monkeypatch.setattr(views, "slow_work", lambda: None)
        lock_server.force_release("account/alice")
        assert pay(client, 30) == 200

    monkeypatch.setattr(views, "slow_work", be_overtaken)
    assert pay(client, 10) == 503
    assert balances() == {"alice": 70, "bob": 130}
