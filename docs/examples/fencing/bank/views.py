"""The fence for Django. Add `path("transfer", views.transfer)` to your URL patterns."""

from django.db import transaction
from django.http import HttpResponse
from django.views.decorators.http import require_POST
from ticketlock import LockError, lock
from ticketlock.django import fenced

from .models import Account


def slow_work():
    """Stands for whatever takes time, such as a call to another service."""


@require_POST
@transaction.non_atomic_requests  # with ATOMIC_REQUESTS, the commit would come after the release
def transfer(request):
    source, target, amount = request.POST["source"], request.POST["target"], int(request.POST["amount"])
    committed = False
    try:
        with lock(f"account/{source}", f"account/{target}", wait=20, lease=30) as held:
            fenced(held)  # the claim
            accounts = fenced(held, lambda: Account.objects.in_bulk([source, target]))
            slow_work()
            accounts[source].balance -= amount
            accounts[target].balance += amount
            fenced(held, lambda: Account.objects.bulk_update(accounts.values(), ["balance"]))
            committed = True
    except LockError:
        if not committed:
            return HttpResponse("Nothing was transferred. Please try again.", status=503)
    return HttpResponse("Transferred.")
