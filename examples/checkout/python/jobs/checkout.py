"""The handler of the job type `checkout`: gets a large order approved, charges it, waits, and asks for a review.

Each step is recorded when it has finished, and a step that raises is tried again by itself. If the daemon dies, the next
attempt resumes after the last step that was recorded.
"""

import logging
import os
from dataclasses import dataclass
from typing import Any

from jobq import Context, SignalTimeout

log = logging.getLogger(__name__)

# How long a service may take, in seconds.
TIMEOUT = 2

# An order with a higher total needs approval.
APPROVAL_LIMIT = 50_000


@dataclass
class Payload:
    order: int


def handle(payload: Payload, ctx: Context) -> Any:
    number = payload.order
    order = ctx.step("fetch", lambda: fetch(number, ctx))
    if order["total"] > APPROVAL_LIMIT:
        try:
            # Until the signal arrives or the time is over, this ends the attempt, like the sleep below.
            approval = ctx.wait_for_signal("approval", timeout=float(os.environ["APPROVAL_SECONDS"]))
        except SignalTimeout:
            return {"declined": "expired"}
        if not isinstance(approval, dict) or approval.get("approved") is not True:
            return {"declined": "rejected"}
    charge = ctx.step("charge", lambda: pay(number, order["total"], ctx))
    log.info("order %s is paid by charge %s", number, charge["id"])

    # Until the time is over, this ends the attempt. It holds no slot and isn't counted.
    ctx.sleep("remind", float(os.environ["REMIND_SECONDS"]))

    # Enqueued in the transaction that completes this job: once, or not at all.
    ctx.enqueue(
        "send_email",
        {
            "to": order["email"],
            "subject": f"Your order {number}",
            "text": "How do you like it? We would be glad about a review.",
        },
    )
    return {"charged": charge["id"]}


def fetch(number: int, ctx: Context) -> Any:
    response = ctx.http.get(f"{os.environ['SHOP_URL']}/orders/{number}", timeout=TIMEOUT)
    # After a 5xx or a timeout, the step is tried again, after `Retry-After` if there is one. A 404 makes the job dead.
    return response.raise_for_status().json()


def pay(number: int, amount: int, ctx: Context) -> Any:
    response = ctx.http.post(
        f"{os.environ['SHOP_URL']}/charges",
        json={"order": number, "amount": amount},
        headers={
            "Authorization": f"Bearer {os.environ['PAY_KEY']}",
            # The same in every attempt. If this one dies before the step is recorded, the next one sends the request again,
            # and the payment service recognizes it.
            "Idempotency-Key": ctx.step_key("charge"),
        },
        timeout=TIMEOUT,
    )
    return response.raise_for_status().json()
