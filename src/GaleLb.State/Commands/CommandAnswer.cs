using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>The result of a command. The values are part of the format of responses.</summary>
public enum CommandOutcome : byte
{
    Ok = 0,

    /// <summary>The resource that the command names does not exist.</summary>
    NotFound = 1,

    /// <summary>The current state does not allow the command: a guard, a name or address in use, or a wrong order of steps.</summary>
    Conflict = 2,

    /// <summary>The resource has changed since the index on which the command was based.</summary>
    PreconditionFailed = 3,

    /// <summary>A field is out of range, so that no state allows the command.</summary>
    Invalid = 4,
}

/// <summary>
/// The response to a command. Unless the outcome is <see cref="CommandOutcome.Ok"/>, only the index and time of the state have changed.
/// <paramref name="Text"/> then contains the reason, and <paramref name="Field"/> the field that caused it, if there is one.
/// <paramref name="Items"/> are the responses to the commands of a batch.
/// </summary>
public sealed record CommandAnswer(
    LogIndex Index, CommandOutcome Outcome, StateText Text, string Field, ImmutableArray<CommandAnswer> Items)
{
    public bool IsOk => Outcome == CommandOutcome.Ok;

    /// <summary>Whether everything already was as the command wants it.</summary>
    public bool HasNoEffect => Text.Code is TextCode.NothingToChange or TextCode.AlreadyDraining or TextCode.NotDraining;

    public string Message => Text.ToString();
}
