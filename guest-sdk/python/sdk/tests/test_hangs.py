from .daemon import WAIT_TIMEOUT, DaemonTest, Program


class HangTest(DaemonTest):
    def program(self, grace: str = "1d") -> Program:
        program = Program(self.daemon, grace, cancel_grace="0s", concurrency=2)
        self.addCleanup(program.close)
        return program

    def test_a_handler_that_cannot_be_stopped_ends_the_process(self) -> None:
        for type, payload in [
            ("work", "wait in a pool"),
            ("other", "block the loop"),
            ("other", "wait in a thread"),
            ("other", "swallow the cancellation"),
        ]:
            with self.subTest(payload):
                program = self.program()
                id = self.client.enqueue(type, payload, timeout="1s", max_attempts=1).id
                program.wait_for_line(f"job {id} of type {type} has hung")
                self.assertEqual(program.process.wait(WAIT_TIMEOUT), 1)
                self.assertEqual(self.ended(id).status, "dead")

    def test_a_handler_that_holds_the_gil_ends_the_process(self) -> None:
        program = self.program()
        self.client.enqueue("work", "hold the GIL", timeout="1s", max_attempts=1)
        program.wait_for_line("in fullmatch")
        self.assertEqual(program.process.wait(WAIT_TIMEOUT), 1)

    def test_other_jobs_finish_before_the_process_ends(self) -> None:
        program = self.program()
        healthy = self.client.enqueue("work").id
        program.wait_for_line(f"begun {healthy}")
        self.client.enqueue("other", "block the loop", timeout="1s", max_attempts=1)
        program.wait_for_line("is stopping")
        program.go_on()
        self.assertEqual(program.process.wait(WAIT_TIMEOUT), 1)
        self.assertEqual(self.client.get(healthy).result, "finished")

    def test_a_cancelled_job_may_use_the_rest_of_its_timeout(self) -> None:
        program = self.program()
        cancelled = self.client.enqueue("work", timeout="1h").id
        program.wait_for_line(f"begun {cancelled}")
        self.client.cancel(cancelled)
        # This job hangs only after several renewals have reported the cancellation.
        hung = self.client.enqueue("other", "block the loop", timeout="3s", max_attempts=1).id
        program.wait_for_line(f"job {hung} of type other has hung")
