"""The causal chain of a test case."""

from analysis.measures.facts import Facts
from leadersim._cases.editing import Case
from leadersim._explain.chain import causal_chain
from leadersim._explain.failure import FailureSignature, full_trace
from leadersim._explain.step import ChainStep
from leadersim._explain.subjects import subject_of


def chain_of(case: Case, signature: FailureSignature) -> list[ChainStep]:
    """Run a test case, and return the chain of its failure."""
    run = full_trace(case, signature)
    subject = subject_of(Facts(run), signature.name)
    assert subject is not None
    return causal_chain(run, subject)
