using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>The state of one replica that has a leader, with its digests.</summary>
internal sealed class DigestedStore
{
    public DigestedStore(TimeProvider time)
    {
        Store = new StateStore(new LogClock(time));
        Store.Clock.Run(isRunning: true);
        Digester = new StateDigester(Store, time, NullLogger<StateDigester>.Instance);
    }

    public StateStore Store { get; }

    public StateDigester Digester { get; }

    /// <summary>Runs the two rounds in which a digester sees that the log rests.</summary>
    public static async Task RestAsync(StateDigester digester)
    {
        await digester.RunOnceAsync(CancellationToken.None);
        await digester.RunOnceAsync(CancellationToken.None);
    }

    /// <summary>Applies a command with the current replicated time, and returns its entry for other replicas.</summary>
    public Entry Write()
    {
        CommandEnvelope command = new(new UnstageSettings()) { LogTime = new(Store.LogTimeMs) };
        Entry entry = new(Store.AppliedIndex.Next(), new Term(1), EntryKind.Command, CommandCodec.Encode(command, stateVersion: 1));
        Store.Apply(entry);
        return entry;
    }
}
