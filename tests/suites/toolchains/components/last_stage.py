from wit_world import exports


class Stage(exports.Stage):
    def visit(self, names: list[str]) -> list[str]:
        return [*names, "python"]
