"""Transaction IDs, the kinds of watches, and the labels of messages in diagrams."""

from protocols.zookeeper.messages import (
    Answer,
    Connect,
    Connected,
    Forward,
    Revalidated,
    epoch_of,
    watch_left_by,
    zxid_of,
)


def test_a_zxid_has_the_epoch_in_its_high_32_bits() -> None:
    assert zxid_of(3, 7) == 0x3_0000_0007
    assert epoch_of(0x3_FFFF_FFFF) == 3


def test_labels_tell_an_expired_session_from_a_valid_one_and_a_new_session_from_a_resumed_one() -> None:
    assert Revalidated(7, valid=False).label == Connected(0, 0, 0).label
    assert Revalidated(7, valid=True).label != Revalidated(7, valid=False).label
    assert Connected(7, 1, 10).label != Connected(0, 0, 0).label
    assert Connect(0, 0, 10, 0).label != Connect(7, 1, 10, 0).label


def test_the_label_of_an_answer_is_its_error_and_is_never_empty() -> None:
    assert Answer(1, 0, "no_node", None).label == "no_node"
    assert Answer(1, 0, "", None).label


def test_the_label_of_a_request_shows_its_path_but_no_other_argument() -> None:
    assert Forward(7, 1, ("delete", "/leader", -1)).label.endswith(" /leader")
    assert Forward(0, 1, ("create_session", 10)).label == Forward(0, 1, ("create_session",)).label


def test_exists_sets_a_data_watch_unless_the_znode_is_absent() -> None:
    """ZooKeeper.ExistsWatchRegistration. After a reconnect, an "exist" watch fires if the znode is there."""
    assert watch_left_by("exists", 7) == "data"
    assert watch_left_by("exists", None) == "exist"
