"""Every message has a short label in the operations of its system."""

import ast
import re

import pytest

import leadersim
from protocols.api import label_of, message
from protocols.products.etcd import messages as etcd
from protocols.registry import BUILT_IN
from protocols.zookeeper import messages as zookeeper
from sim.trace.records import Message
from tests.support.paths import ROOT

ONLY_PARTS = {"KeyValue", "WatchEvent", "Compare", "DeleteLockKeys", "Vote", "Segment"}
"""The classes that a trace never shows as a message: parts of messages, and their envelopes."""


def test_a_message_without_a_label_is_called_by_its_class() -> None:
    @message
    class HTTPLeaseRequest:
        label: int  # a field of that name is the user's data

    assert label_of(HTTPLeaseRequest(7)) == "http lease request"


@pytest.mark.parametrize(
    ("sent", "label"),
    [
        (zookeeper.Call(1, ("create", "/leader", "n1", True, False)), "create /leader"),
        (zookeeper.Call(1, ("close_session",)), "close session"),
        (zookeeper.WatchedEvent("deleted", "/leader", 7), "watch fired: /leader deleted"),
        (etcd.Unary(1, etcd.LeaseGrant(5, 10), False), "grant lease"),
        (etcd.Unary(1, etcd.Txn((), (etcd.Put("/leader", "n1"),)), False), "txn: put /leader"),
        (etcd.Txn((), (etcd.Get("/n1"), etcd.Put("/n1", "n1"))), "txn: put /n1"),
        (etcd.UnaryReply(1, "timeout", None), "request timed out"),
    ],
)
def test_a_class_that_carries_many_operations_is_labelled_by_its_content(sent: object, label: str) -> None:
    assert label_of(sent) == label


@pytest.mark.slow
def test_every_built_in_message_class_declares_a_label() -> None:
    """The source is read, because hosted programs cannot be imported everywhere."""
    files = [file for package in ("protocols", "sim") for file in (ROOT / package).rglob("*.py")]
    classes = [
        node
        for file in files
        for node in ast.parse(file.read_text("utf-8")).body
        if isinstance(node, ast.ClassDef) and "message" in map(ast.unparse, node.decorator_list)
    ]
    unlabelled = {node.name for node in classes if not re.search(r"def label\(|label = ", ast.unparse(node))}

    assert unlabelled == ONLY_PARTS


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [name for name in BUILT_IN if name != "patroni"])
def test_the_labels_in_a_full_trace_are_short_operations(protocol: str) -> None:
    crash = {"at": "20s", "crash": "n1", "for": "5s"}
    # With this recipe, each put triggers the next one, so only the latency limits the cost of a run.
    keys = {"network": {"latency": "40ms"}} if protocol == "etcd-naive-key-per-node" else {}
    result = leadersim.run({"duration": "30s", "protocol": protocol, "faults": [crash], **keys}, trace="full")
    messages = [record for record in result.details if type(record) is Message]

    assert messages
    assert ONLY_PARTS.isdisjoint(each.type for each in messages)
    for label in {each.label for each in messages}:
        assert 0 < len(label) <= 70
        assert not re.search(r"\b(unary|inquiry|call|None)\b", label)
