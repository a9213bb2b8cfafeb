import unittest

from jobq.handler.answers import Fatal, Retry, RetryAfter, answer_to
from jobq.http import Denied, Headers, HttpError, InvalidRequest, Request, Response, StatusError, Timeout
from jobq.testing import FakeContext, response

URL = "https://example.com/path?token=secret"


def sent(method: str = "post", url: str = URL, remaining: float = 300, **options) -> Request:
    ctx = FakeContext(remaining=remaining, http=[response()])
    getattr(ctx.http, method)(url, **options)
    return ctx.requests[0]


def answered(status: int, **more):
    """The answer of a handler that received this response."""
    ctx = FakeContext(http=[response(status, **more)])
    try:
        ctx.http.post(URL).raise_for_status()
    except HttpError as error:
        return answer_to(error)
    return None


class RequestTest(unittest.TestCase):
    def test_a_request_has_a_body_of_each_kind(self):
        plain = sent(json={"é": 1.5})
        self.assertEqual((plain.method, plain.body), ("POST", '{"é":1.5}'.encode()))
        self.assertEqual(plain.header("Content-Type"), "application/json")
        own = sent(json=[1], headers={"content-type": "application/ld+json"})
        self.assertEqual(own.header("Content-Type"), "application/ld+json")
        form = sent(data={"a": "1 2", "b": [3, 4]})
        self.assertEqual(
            (form.body, form.header("content-type")), (b"a=1+2&b=3&b=4", "application/x-www-form-urlencoded")
        )
        self.assertEqual(sent(content="é").body, "é".encode())
        self.assertIsNone(sent("get").body)

    def test_params_are_added_to_the_query(self):
        self.assertEqual(
            sent("get", "https://a.test/?x=1#top", params={"q": "a b", "n": [1, 2], "no": None}).url,
            "https://a.test/?x=1&q=a+b&n=1&n=2#top",
        )
        self.assertEqual(sent("get", "https://a.test/", params=[("q", "é")]).url, "https://a.test/?q=%C3%A9")

    def test_a_url_becomes_ascii(self):
        self.assertEqual(
            sent("get", "https://bücher.test/ä%20b?q=ö").url, "https://xn--bcher-kva.test/%C3%A4%20b?q=%C3%B6"
        )

    def test_a_malformed_request_is_not_sent_and_is_fatal(self):
        for options, message in (
            ({"json": float("nan")}, "POST https://example.com: Out of range float values are not JSON compliant"),
            ({"json": {1}, "data": "x"}, "POST https://example.com: pass only one of json, data and content"),
            ({"headers": {"x": 7}}, "POST https://example.com: the header 'x' and its value must be str, not int"),
        ):
            ctx = FakeContext()
            with self.subTest(message), self.assertRaises(InvalidRequest) as caught:
                ctx.http.post(URL, **options)
            self.assertTrue(str(caught.exception).startswith(message), caught.exception)
            self.assertIsInstance(answer_to(caught.exception), Fatal)
            self.assertEqual(ctx.requests, [])

    def test_a_request_ends_before_the_attempt_does(self):
        self.assertEqual(sent(remaining=300).timeout, 30)
        self.assertEqual(sent(remaining=30).timeout, 29)
        self.assertEqual(sent(remaining=1).timeout, 0.9)
        self.assertEqual(sent(remaining=30, timeout=2).timeout, 2)
        self.assertEqual(sent(remaining=30, timeout=1e9).timeout, 29)


class ResponseTest(unittest.TestCase):
    def test_header_names_ignore_case_and_may_repeat(self):
        headers = Headers([("Set-Cookie", "a"), ("set-cookie", "b"), ("X", "1")])
        self.assertEqual(headers["SET-COOKIE"], "a, b")
        self.assertEqual(headers.get_list("Set-Cookie"), ["a", "b"])
        self.assertEqual(
            (dict(headers), headers.get("y"), "x" in headers), ({"set-cookie": "a, b", "x": "1"}, None, True)
        )

    def test_text_has_the_charset_of_the_content_type(self):
        def text(content_type):
            return Response(200, [("content-type", content_type)], b"\xe9").text

        self.assertEqual(text('text/plain; charset="ISO-8859-1"'), "é")
        self.assertEqual(text("text/plain; charset=nonsense"), "\ufffd")
        self.assertEqual(Response(200, [], "é".encode()).text, "é")

    def test_a_2xx_status_is_no_error(self):
        self.assertEqual([answered(status) for status in (200, 204, 299)], [None] * 3)

    def test_a_temporary_status_is_a_retry_and_any_other_is_fatal(self):
        for kind, statuses in ((Retry, (408, 425, 429, 500, 503, 599)), (Fatal, (301, 304, 400, 401, 404, 409, 422))):
            for status in statuses:
                answer = answered(status)
                self.assertEqual((type(answer), str(answer)), (kind, f"POST https://example.com answered {status}"))

    def test_retry_after_is_kept(self):
        def after(value, status=503, **headers):
            return getattr(answered(status, headers={"retry-after": value, **headers}), "seconds", None)

        self.assertEqual(after("120"), 120)
        self.assertEqual(after("Mon, 30 Nov 2026 00:01:30 GMT", date="Mon, 30 Nov 2026 00:00:00 GMT"), 90)
        self.assertEqual(after("Monday, 30-Nov-26 00:00:01 GMT", date="Mon, 30 Nov 2026 00:00:00 GMT"), 1)
        for value in (
            "0",
            "-1",
            "soon",
            "",
            "1.5",
            "Mon, 30 Nov 2020 00:00:00 GMT",
            "Mon, 31 Feb 2099 00:00:00 GMT",
            "Mon, 01 Foo 2099 00:00:00 GMT",
        ):
            self.assertIsNone(after(value), value)
        self.assertIsNone(after("120", status=404))

    def test_an_error_has_the_start_of_the_body_and_no_path(self):
        message = 'POST https://example.com answered 422; body: { "error": "no such plan" }'
        self.assertEqual(str(answered(422, text='{\n "error":\t"no such plan"\n}')), message)
        long = str(answered(500, text="ñ" * 5000))
        self.assertEqual(long, f"POST https://example.com answered 500; body starts with: {'ñ' * 200}…")
        redirect = str(answered(302, headers={"location": "https://other.example/login?token=secret"}))
        self.assertEqual(redirect, "POST https://example.com answered 302, a redirect to https://other.example/login")

    def test_a_response_that_is_not_json_is_a_retry(self):
        with self.assertRaises(HttpError) as caught:
            FakeContext(http=[response(text="<html>busy</html>")]).http.get(URL).json()
        answer = answer_to(caught.exception)
        self.assertIsInstance(answer, Retry)
        self.assertRegex(
            str(answer), r"^GET https://example.com didn't return JSON: Expecting .*; body: <html>busy</html>$"
        )


class AnswerTest(unittest.TestCase):
    def test_an_uncaught_error_decides(self):
        self.assertIsInstance(answer_to(Denied("GET https://a", ": no")), Fatal)
        self.assertIsInstance(answer_to(Timeout("GET https://a", ": no")), Retry)

    def test_an_error_raised_from_it_has_the_same_answer(self):
        error = ValueError("no order")
        error.__cause__ = StatusError("GET https://a", " answered 429", Response(429, [("retry-after", "7")]))
        answer = answer_to(error)
        self.assertIsInstance(answer, RetryAfter)
        self.assertEqual((str(answer), answer.seconds), ("no order: GET https://a answered 429", 7))
