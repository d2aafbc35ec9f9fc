"""The order of the leaderships after state was lost."""

from sim.nodes.terms import Terms


def after_a_loss() -> Terms:
    terms = Terms()
    terms.note_leader("n1", 1)
    terms.may_start_again = True
    return terms


def test_the_late_winner_of_an_old_term_stays_behind() -> None:
    terms = after_a_loss()
    terms.note_campaign("n2")
    terms.note_campaign("n3")

    assert [terms.note_leader("n3", 3), terms.note_leader("n2", 2)] == [3, 2]


def test_a_term_that_is_won_again_ranks_after_all_others() -> None:
    terms = after_a_loss()
    terms.note_leader("n3", 3)
    terms.note_campaign("n2")

    assert [terms.note_leader("n2", 1), terms.note_leader("n1", 2)] == [4, 5]
    assert terms.rank("n3", 3) == 3


def test_a_leader_that_resumes_keeps_its_rank() -> None:
    assert after_a_loss().note_leader("n1", 1) == 1
