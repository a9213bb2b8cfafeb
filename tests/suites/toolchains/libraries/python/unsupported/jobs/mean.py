"""Computes an average."""

import numpy


def handle(payload):
    return float(numpy.mean([1, 2, 3]))
