namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>Runs the search with fixed seeds.</summary>
[Collection(nameof(ReplicaPair))]
public sealed class ConversationSearchTests(ReplicaPair pair)
{
    /// <summary>In these, the reset of a client crosses a report before it connects again.</summary>
    private static readonly int[] RareSeeds = [297, 389];

    [RootFact]
    public void Search_FixedSeeds_AppliesEachRuleAndBreaksNone()
    {
        ConversationSearch search = new(pair);

        string[] failures = [.. Enumerable.Range(1, 20).Concat(RareSeeds).SelectMany(seed => search.Run(seed) ?? [])];

        string.Join('\n', failures).Should().BeEmpty();
        search.Translated.Should().BeGreaterThan(1_000, "some connections begin with a cookie");
        search.Checks.Keys.Should().BeEquivalentTo(
            Conversation.KeepsItsNode, Conversation.StaysOpen, Conversation.Ends, Conversation.IsRemoved, Handshake.HasOneServer,
            Handshake.IsBounded, Handshake.KeepsData, Handshake.DoesNotWait, Handshake.HasNoChoice, Handshake.AvoidsForCause,
            Reconnection.IsServedAgain, Conversation.CountsWhileItStays, Lookups.GetsItsAnswers);
    }

    [Fact]
    public void Options_Given_AreRead() =>
        ConversationCommand.Parse(["--seeds", "3", "--seed", "7"]).Should().Be(new ConversationCommand(Seed: 7, Seeds: 3));

    [Theory]
    [InlineData("--seeds 0", "--seeds 0: a number from 1*")]
    [InlineData("--seed", "--seed needs a value.")]
    [InlineData("--packets 1", "Unknown argument --packets.")]
    public void Options_Wrong_AreRefused(string arguments, string message)
    {
        Action parse = () => ConversationCommand.Parse(arguments.Split(' '));
        parse.Should().Throw<FormatException>().WithMessage(message);
    }
}
