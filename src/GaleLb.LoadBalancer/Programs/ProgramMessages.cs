using System.Text.Json.Serialization;
using GaleLb.Checks;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>One line from a replica to the runner of its programs. It names sections, and never a program.</summary>
/// <param name="Reload">Changes when the runner is to read its file again.</param>
/// <param name="Holds">All sections with programs that the replica holds; null in the request for a check.</param>
internal sealed record ProgramRequest(string Reload, Hold[]? Holds, MachineCheck? Check);

/// <param name="Until">The end of the lease, on the clock that counts from the boot.</param>
/// <param name="Timeout">Of each program.</param>
internal sealed record Hold(string Name, ulong Epoch, string[] Addresses, TimeSpan Until, TimeSpan Timeout);

/// <param name="RunsExec">False only to ask whether the programs could run.</param>
internal sealed record MachineCheck(string Name, string Unit, string Process, bool HasPrograms, bool RunsExec, TimeSpan Timeout);

/// <summary>The answer to a <see cref="MachineCheck"/>.</summary>
/// <param name="Exec">A digest of that key, which is empty without it; null if the file was not needed.</param>
/// <param name="FileFault">Why the programs are those of an earlier version of the file.</param>
/// <param name="CanHold">For a check that cannot run: whether the machine has all else that a holder needs, such as its on_hold.</param>
internal sealed record MachineResult(
    CheckOutcome Outcome, string Detail, string? Exec = null, string? FileFault = null, bool CanHold = false);

/// <summary>The answer to a list of holds.</summary>
/// <param name="Unreleased">The sections whose on_release has yet to end.</param>
/// <param name="Failures">By section, if its last program has failed.</param>
internal sealed record ProgramStatus(string[] Unreleased, Dictionary<string, string> Failures);

internal enum HoldStage
{
    Starting,
    Held,
    Releasing,
}

/// <summary>What the runner stores for its next process. The section may leave the file before its on_release runs.</summary>
internal sealed record StartedHold(Hold Hold, string[] OnRelease, HoldStage Stage);

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ProgramRequest))]
[JsonSerializable(typeof(MachineResult))]
[JsonSerializable(typeof(ProgramStatus))]
[JsonSerializable(typeof(StartedHold[]))]
internal sealed partial class ProgramJson : JsonSerializerContext;
