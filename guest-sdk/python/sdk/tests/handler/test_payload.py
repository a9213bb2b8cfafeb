import datetime
import decimal
import enum
import unittest
import uuid
from dataclasses import dataclass, field
from typing import Any, Literal, NotRequired, TypedDict

from jobq import EncodingError, Fatal
from jobq.testing import FakeContext
from jobq.values.payload import reader


def read(kind, text):
    return reader(kind, "payload")(text)


class Size(enum.Enum):
    SMALL = "s"
    LARGE = "l"


@dataclass
class Item:
    price: float
    size: Size = Size.SMALL
    kind: Literal["book", "toy"] = "book"


@dataclass
class Card:
    number: str


@dataclass
class Transfer:
    iban: str


class Note(TypedDict):
    text: str
    by: NotRequired[str]


@dataclass
class Tree:
    children: "list[Tree]"


@dataclass
class Order:
    items: list[Item]
    pay: Card | Transfer | None = None
    at: datetime.datetime | None = None
    tags: set[str] = field(default_factory=set)
    counts: dict[str, int] = field(default_factory=dict)
    note: Note | None = None
    where: tuple[float, float] = (0.0, 0.0)
    id: uuid.UUID | None = None
    total: decimal.Decimal | None = None
    more: Any = None


class PayloadTest(unittest.TestCase):
    def test_nested_types_are_read(self):
        order = read(
            Order,
            """{"items": [{"price": 2, "size": "l", "kind": "toy"}], "pay": {"iban": "DE02"}, "at": "2026-12-01T10:00:00Z",
            "tags": ["a"], "counts": {"x": 1}, "note": {"text": "hi"}, "where": [1, 2.5], "total": 10.10, "other": [1],
            "id": "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10", "more": {"a": [null]}}""",
        )
        self.assertEqual(
            order,
            Order(
                items=[Item(2.0, Size.LARGE, "toy")],
                pay=Transfer("DE02"),
                at=datetime.datetime(2026, 12, 1, 10, tzinfo=datetime.timezone.utc),
                tags={"a"},
                counts={"x": 1},
                note={"text": "hi"},
                where=(1.0, 2.5),
                id=uuid.UUID("0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"),
                total=decimal.Decimal("10.1"),
                more={"a": [None]},
            ),
        )

    def test_the_message_has_the_path_of_the_wrong_field(self):
        for text, message in (
            ("{", "bad payload: Expecting property name enclosed in double quotes: line 1 column 2 (char 1)"),
            ("", "bad payload: Expecting value: line 1 column 1 (char 0)"),
            ("{} x", "bad payload: Extra data: line 1 column 3 (char 2)"),
            ("[2]", "bad payload: expected an object, got [2]"),
            ("{}", "bad payload at items: expected list[Item], but it is missing"),
            ('{"items": [{"price": 1}, {"price": "x"}]}', 'bad payload at items[1].price: expected float, got "x"'),
            ('{"items": [{"price": true}]}', "bad payload at items[0].price: expected float, got true"),
            ('{"items": [{}]}', "bad payload at items[0].price: expected float, but it is missing"),
            ('{"items": [{"price": 1, "size": "xl"}]}', 'bad payload at items[0].size: expected "s" or "l", got "xl"'),
            ('{"items": [{"price": 1, "kind": 7}]}', 'bad payload at items[0].kind: expected "book" or "toy", got 7'),
            ('{"items": [], "pay": 7}', "bad payload at pay: expected Card | Transfer | None, got 7"),
            ('{"items": [], "pay": {"iban": 7}}', "bad payload at pay.number: expected str, but it is missing"),
            ('{"items": [], "at": "noon"}', 'bad payload at at: expected datetime | None, got "noon"'),
            ('{"items": [], "counts": {"x": 1.5}}', 'bad payload at counts["x"]: expected int, got 1.5'),
            ('{"items": [], "where": [1]}', "bad payload at where: expected a list of 2, got [1]"),
            ('{"items": [], "note": {"by": "me"}}', "bad payload at note.text: expected str, but it is missing"),
        ):
            with self.subTest(text), self.assertRaises(EncodingError) as caught:
                read(Order, text)
            self.assertEqual(str(caught.exception), message)

    def test_a_long_value_is_cut(self):
        with self.assertRaisesRegex(EncodingError, r'expected int, got "x{79}…$'):
            read(int, '"' + "x" * 1000 + '"')

    def test_a_bool_is_no_int(self):
        with self.assertRaises(EncodingError):
            read(int, "true")

    def test_a_type_may_contain_itself(self):
        self.assertEqual(read(Tree, '{"children": [{"children": []}]}'), Tree([Tree([])]))
        with self.assertRaisesRegex(EncodingError, r"at children\[0\]\.children\[0\]: expected an object, got 1"):
            read(Tree, '{"children": [{"children": [1]}]}')

    def test_post_init_may_refuse_a_value(self):
        @dataclass
        class Range:
            low: int
            high: int

            def __post_init__(self):
                if self.low > self.high:
                    raise ValueError("low is above high")

        with self.assertRaisesRegex(EncodingError, r"bad payload at \[1\]: low is above high"):
            read(list[Range], '[{"low": 1, "high": 2}, {"low": 2, "high": 1}]')

    def test_a_type_that_json_cannot_have_is_an_error_of_the_build(self):
        @dataclass
        class Photo:
            data: bytes

        with self.assertRaisesRegex(TypeError, r"Photo\.data: a payload can't have values of type bytes"):
            read(Photo, "{}")

    def test_a_handler_without_annotations_gets_plain_json(self):
        self.assertEqual(FakeContext().run(lambda payload: repr(payload), {"id": (1,)}), "{'id': [1]}")

    def test_a_handler_gets_its_annotated_type_and_a_mismatch_is_fatal(self):
        def handle(card: Card):
            return card.number

        self.assertEqual(FakeContext().run(handle, {"number": "42"}), "42")
        with self.assertRaisesRegex(Fatal, "^bad payload at number: expected str, got 42$"):
            FakeContext().run(handle, {"number": 42})


@dataclass
class Cat:
    name: str


@dataclass
class Dog:
    name: str
    barks: bool


class Postponed(TypedDict):
    name: "str"
    age: "NotRequired[int]"


class NothingIsDroppedTest(unittest.TestCase):
    def test_a_union_takes_the_class_that_knows_the_members(self):
        self.assertEqual(read(Cat | Dog, '{"name": "a", "barks": true}'), Dog("a", True))
        self.assertEqual(read(Cat | Dog, '{"name": "a"}'), Cat("a"))

    def test_a_postponed_annotation_can_make_a_key_optional(self):
        self.assertEqual(read(Postponed, '{"name": "a"}'), {"name": "a"})

    def test_a_decimal_keeps_every_digit_of_a_number(self):
        for text in ("1234567890123456789.12", "100000000000000000000.01", "19.90", "1E+400"):
            self.assertEqual(str(read(decimal.Decimal, text)), text)

    def test_other_numbers_of_a_payload_with_a_decimal_are_floats(self):
        order = read(Order, '{"items": [{"price": 0.10}], "total": 0.10, "more": {"a": [0.10]}}')
        self.assertEqual([type(order.items[0].price), type(order.more["a"][0])], [float, float])
        self.assertEqual([order.items[0].price, order.more["a"][0]], [0.1, 0.1])
        self.assertEqual(read(tuple[Literal[0.5], decimal.Decimal], "[0.50, 1]"), (0.5, 1))
        with self.assertRaisesRegex(EncodingError, r"expected int, got 1\.5"):
            read(tuple[int, decimal.Decimal], "[1.5, 1]")

    def test_keys_are_read_as_json_dumps_writes_them(self):
        self.assertEqual(read(dict[int, str], '{"1": "a", "-2": "b"}'), {1: "a", -2: "b"})
        self.assertEqual(read(dict[str, int], '{"1": 1}'), {"1": 1})
        with self.assertRaisesRegex(EncodingError, r'at \["x"\]: expected int, got "x"'):
            read(dict[int, str], '{"x": "a"}')

    def test_two_keys_cannot_become_one(self):
        with self.assertRaisesRegex(EncodingError, r'at \["1.0"\]: .* same key'):
            read(dict[float, str], '{"1": "a", "1.0": "b"}')
