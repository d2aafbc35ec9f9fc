"""Bugs in commits, reads and waiting can be written with documented methods alone."""

import pytest

import leadersim
from leadersim.errors import UserError
from leadersim.variants import RaftServer, ZooKeeperRecipe, variant
from tests.mutants.raft import high_commit_index
from tests.mutants.raft_switches import read_at_a_new_leader
from tests.support.zookeeper import Desk


class CommitsItsOwnEntries(RaftServer):
    def follower_commit_index(self, leader_commit, last_new_index):
        return super().follower_commit_index(leader_commit, self.log.last_index)


class ReadsAtOnce(RaftServer):
    def may_read(self):
        return True


class WaitsForTheGone(ZooKeeperRecipe):
    def wait_behind(self, predecessor):
        yield from self.watch_znode(predecessor)
        yield from self.wait_for_event()


class LeadsWhenNotified(ZooKeeperRecipe):
    has_waited = False

    def wait_behind(self, predecessor):
        yield from super().wait_behind(predecessor)
        self.has_waited = True

    def ahead(self, children, own):
        return "" if self.has_waited else super().ahead(children, own)


def test_a_variant_decides_how_far_a_follower_commits():
    """The logs match up to index 1, and the follower's own entry at 2 is not the leader's."""
    assert high_commit_index(variant(ReadsAtOnce)) == {1: 1}
    assert high_commit_index(variant(CommitsItsOwnEntries)) == {1: 1, 2: 2}


def test_a_variant_decides_when_a_new_leader_reads():
    """The new leader does not know yet that a write was committed."""
    assert read_at_a_new_leader(variant(CommitsItsOwnEntries)) == []
    assert read_at_a_new_leader(variant(ReadsAtOnce)) == [None]


@pytest.mark.parametrize(("recipe", "leads"), [(ZooKeeperRecipe, False), (LeadsWhenNotified, True)])
def test_a_variant_decides_what_follows_the_end_of_the_second_of_three(recipe, leads):
    desk = Desk(recipe)
    desk.other()
    second = desk.other()
    desk.settle()
    desk.do(second, "close_session")
    desk.settle()

    assert (desk.leads is not None) == leads


@pytest.mark.parametrize(("recipe", "leads"), [(ZooKeeperRecipe, True), (WaitsForTheGone, False)])
def test_a_variant_decides_what_follows_if_the_predecessor_is_gone_before_the_watch(recipe, leads):
    desk = Desk(recipe)
    first = desk.other()
    desk.settle("exists")
    desk.do(first, "close_session")
    desk.settle()

    assert (desk.leads is not None) == leads


def test_a_forgotten_return_does_not_make_everyone_lead():
    class Forgetful(ZooKeeperRecipe):
        def ahead(self, children, own):
            super().ahead(children, own)

    with pytest.raises(UserError, match="must return a string"):
        leadersim.run("leader-crash-stop", protocol=variant(Forgetful))
