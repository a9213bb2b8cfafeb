"""Gives the build access to a guest's memory, which the component model hides, by allocating it for wasmtime."""

import ctypes
import mmap

import wasmtime
from wasmtime import _ffi as ffi

# The most memory that a guest can use during a build, in bytes.
CAPACITY = 1 << 30


class GuestMemory:
    """The one linear memory of the guest that is instantiated with `config`."""

    def __init__(self, config: wasmtime.Config) -> None:
        self._mapping = mmap.mmap(-1, CAPACITY, flags=mmap.MAP_PRIVATE)
        self._size = 0
        # wasmtime keeps raw pointers to these callbacks.
        self._on_create = ffi.wasmtime_new_memory_callback_t(self._create)
        self._on_get = ffi.wasmtime_memory_get_callback_t(self._get)
        self._on_grow = ffi.wasmtime_memory_grow_callback_t(self._grow)

        config.memory_init_cow = False
        config.memory_may_move = False
        config.memory_reservation = CAPACITY
        config.memory_guard_size = 0
        creator = ffi.wasmtime_memory_creator_t(new_memory=self._on_create)
        ffi.wasmtime_config_host_memory_creator_set(config.ptr(), ctypes.byref(creator))

    def read(self) -> bytes:
        return self._mapping[: self._size]

    def write(self, address: int, data: bytes) -> None:
        self._mapping[address : address + len(data)] = data

    def _create(self, _env, _type, minimum, _maximum, _reserved, _guard, memory) -> int:
        self._size = minimum
        memory[0] = ffi.wasmtime_linear_memory_t(get_memory=self._on_get, grow_memory=self._on_grow)
        return 0

    def _get(self, _env, size, capacity) -> int:
        size[0], capacity[0] = self._size, CAPACITY
        return ctypes.addressof(ctypes.c_char.from_buffer(self._mapping))

    def _grow(self, _env, size) -> int:
        self._size = size
        return 0
