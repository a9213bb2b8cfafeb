# `jobq plugin build` runs this to build __name__.wasm.
#
# To use your own Zig 0.17: make ZIG=zig
# For a smaller file without source lines in traps: make STRIP=-fstrip

ZIG ?= python3 -m ziglang

WASM = -target wasm32-wasi
SDK = jobq/answer.c jobq/http.c jobq/json.c jobq/step.c jobq/text.c
BINDINGS = jobq/host.c gen/job_handler.c gen/job_handler_component_type.o

# The module `c` is the SDK's header, translated to Zig.
__name__.wasm: $(wildcard *.zig jobq/* gen/*) | tools
	@mkdir -p build
	@$(ZIG) translate-c $(WASM) -lc jobq/jobq.h >build/jobq.zig
	@$(ZIG) build-exe $(WASM) -lc -mexec-model=reactor -OReleaseSafe $(STRIP) --stack 1048576 -femit-bin=build/$@ \
	  $(SDK) $(BINDINGS) --dep c -Mroot=handler.zig -Mc=build/jobq.zig
	@mv build/$@ $@

tools:
	@$(ZIG) version >/dev/null 2>&1 || { \
	  echo "error: '$(ZIG)' is missing: pip install ziglang==0.17.0, or install Zig 0.17 from ziglang.org and run make ZIG=zig" >&2; exit 1; }

clean:
	rm -rf build __name__.wasm

.PHONY: tools clean
