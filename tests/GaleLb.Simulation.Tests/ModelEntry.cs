using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Rules;

namespace GaleLb.Simulation.Tests;

/// <summary>An entry of the model's log. It stands for the whole log up to it, and has the members and the state that result.</summary>
internal sealed record ModelEntry(Term Term, Membership Members, ClusterState State)
{
    public LogIndex Index => State.AppliedIndex;

    /// <summary>Compares logs as a voter does.</summary>
    public bool IsNewerThan(ModelEntry other) => Term != other.Term ? Term > other.Term : Index > other.Index;

    public ModelEntry Append(Term term, Command command, LogTime time) =>
        new(term, Members, CommandRules.Apply(State, Index.Next(), new CommandEnvelope(command) { LogTime = time }, term).State);

    /// <summary>Appends a change of members, or with the same members the first entry of a leader.</summary>
    public ModelEntry Append(Term term, Membership members) => new(term, members, State with { AppliedIndex = Index.Next() });
}
