using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class PeerCallsTests
{
    [Fact]
    public void Answered_ByAnotherMemberOrTwice_IsDropped()
    {
        PeerCalls calls = new(new NoTransport(), new ManualTime());
        MemberId self = new(1), asked = new(2), other = new(3);
        List<MemberId> answers = [];
        ulong call = calls.Ask(new ReadIndexRequest(self, asked, Term.Zero, 1), answer => answers.Add(answer.From));

        foreach (MemberId from in (MemberId[])[other, asked, asked])
            calls.Answered(new(from, self, Term.Zero, call, IsAnswer: true, new ReadIndexResponse(from, self, Term.Zero, 1, null)));

        answers.Should().Equal(asked);
    }
}
