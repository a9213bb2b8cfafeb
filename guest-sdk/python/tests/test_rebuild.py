import copy
import json
import traceback
import unittest
from dataclasses import dataclass

from jobq import http
from jobq.answers import answer_to, described
from jobq.encoding import to_json
from jobq.failures import Failures

LARGE = [0] * 5000


@dataclass(frozen=True)
class Money:
    cents: int

    def __str__(self):
        return f"{self.cents} cents"


class Response:
    def __init__(self, text):
        self.status_code = 429
        self.text = text


def replay(error):
    return Failures().replay("call", Failures().add("call", error, False), False)


def error_with(**attributes):
    error = ValueError("no")
    vars(error).update(attributes)
    return error


class RebuildTest(unittest.TestCase):
    def assert_not_stored(self, path):
        return self.assertRaisesRegex(LookupError, f"`{path}.*` wasn't stored")

    def test_every_use_of_a_value_that_was_not_stored_raises(self):
        value = replay(error_with(password="")).password
        uses = [
            *(bool, str, len, hash, int, float, list, json.dumps),
            lambda value: value == "",
            lambda value: "" != value,
            lambda value: value in ("", "a"),
            lambda value: "a" in value,
            lambda value: value < 1,
            lambda value: "a" + value,
            lambda value: f"{value:>9}",
            lambda value: isinstance(value, str),
        ]
        for number, use in enumerate(uses):
            with self.subTest(number), self.assert_not_stored("error.password"):
                use(value)
        with self.assertRaisesRegex(TypeError, "the result isn't JSON: `error.password` wasn't stored"):
            to_json([value], "the result")

    def test_an_object_has_only_its_attributes(self):
        error = replay(error_with(price=Money(5), prices={Money(5)}, response=Response(json.dumps(LARGE))))
        self.assertEqual((error.price.cents, vars(error.price), bool(error.price)), (5, {"cents": 5}, True))
        self.assertEqual(copy.deepcopy(error.price).cents, 5)
        self.assertIn("429", str(error.response))
        for use in (str, lambda price: price == Money(5)):
            with self.assert_not_stored("error.price"):
                use(error.price)
        with self.assert_not_stored("error.prices"):
            len(error.prices)
        with self.assert_not_stored("error.response.json"):
            error.response.json()

    def test_lost_arguments_and_causes_do_not_look_absent(self):
        original = ValueError(*LARGE)
        original.__cause__ = original
        error = replay(original)
        with self.assert_not_stored("error.args"):
            bool(error.args[0])
        self.assertIn("`error.__cause__` wasn't stored", str(error.__cause__))

    def test_an_error_that_has_lost_values_can_be_printed(self):
        originals = [
            ValueError("no", LARGE),
            KeyError(tuple(LARGE)),
            OSError(2, "no", LARGE),
            error_with(__notes__=["note"] * 5000),
            error_with(__notes__=["x" * 900] * 20),
            ExceptionGroup("no", [ValueError(LARGE)]),
        ]
        for original in originals:
            error = replay(original)
            self.assertIsInstance(error, type(original))
            self.assertEqual(str(error), str(original)[:1000])
            for text in (repr(error), described(error), "".join(traceback.format_exception(error))):
                self.assertIn(type(original).__name__, text)

    def test_an_error_of_the_sdk_keeps_its_outcome_and_its_body(self):
        response = http.Response(429, [("retry-after", "7"), ("set-cookie", "id=1")], b'{"code": 1}')
        error = replay(http.StatusError("GET https://example.com", " answered 429", response))
        self.assertEqual(answer_to(error).seconds, 7)
        self.assertEqual((error.response.status, error.response.json()), (429, {"code": 1}))

    def test_a_value_stays_lost_when_a_replayed_error_fails_another_step(self):
        error = replay(replay(error_with(rows=LARGE, password="hunter2", price=Money(5))))
        self.assertEqual(error.price.cents, 5)
        for name in ("rows", "password", "price"):
            with self.assert_not_stored(f"error.{name}"):
                str(getattr(error, name))
