namespace GaleLb.LoadBalancer.Cluster;

/// <summary>What a leader logs when one of its decisions fails.</summary>
/// <param name="NotCommitted">The words for an entry that was not committed.</param>
/// <param name="NoEffect">The words for a command that the state machine has rejected; null if that is not logged.</param>
internal sealed record DecisionTexts(string NotCommitted, string? NoEffect)
{
    public static DecisionTexts General { get; } = new("A decision was not committed", "a decision had no effect");
}
