# `jobq plugin build` runs this to build __name__.wasm.
#
# To use another compiler: make WASM_CC="python3 -m ziglang cc -target wasm32-wasi", or a WASI SDK's clang.
# For a smaller file without source lines in traps: make WASM_DEBUG=-Wl,--strip-debug

WASM_CC ?= clang-22 --target=wasm32-wasi
WASM_DEBUG ?= -g
# Use a 1 MiB stack (zig cc defaults to 16 MiB), placed before the data so that an overflow traps.
# Keep `assert`, which zig cc disables when it optimises.
WASM_FLAGS = -mexec-model=reactor -Os -UNDEBUG -Wall -Wextra -Wno-deprecated -Wno-unknown-warning-option \
  -Wl,-z,stack-size=1048576 $(WASM_DEBUG)

SDK = jobq/answer.c jobq/http.c jobq/json.c jobq/step.c jobq/text.c
HEADERS = jobq/host.h jobq/jobq.h jobq/json.h jobq/text.h
BINDINGS = jobq/host.c gen/job_handler.c gen/job_handler_component_type.o

__name__.wasm: handler.c $(SDK) $(HEADERS) $(BINDINGS) gen/job_handler.h
	@$(MAKE) --no-print-directory tools
	@mkdir -p build
	@$(WASM_CC) $(WASM_FLAGS) handler.c $(SDK) $(BINDINGS) -o build/$@
	@mv build/$@ $@

tools:
	@command -v $(firstword $(WASM_CC)) >/dev/null || { \
	  echo "error: '$(firstword $(WASM_CC))' is missing: apt-get install clang-22 lld-22 wasi-libc libclang-rt-22-dev-wasm32" >&2; exit 1; }
	@echo '#include <stdio.h>' | $(WASM_CC) -Wno-deprecated -x c -E - >/dev/null 2>&1 || { \
	  echo "error: '$(WASM_CC)' finds no C library for WASI: apt-get install wasi-libc" >&2; exit 1; }

clean:
	rm -rf build __name__.wasm

.PHONY: tools clean
