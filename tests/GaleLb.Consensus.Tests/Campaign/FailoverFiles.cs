using GaleLb.State.Addresses;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>The failover times in the files of a storm's machines. An operator changes one after the other. Not thread-safe.</summary>
internal sealed class FailoverFiles(StormPlan plan)
{
    /// <summary>A run is too short for longer ones.</summary>
    private static readonly FailoverTime Long = new(1200);

    private readonly Random _random = new(plan.Seed);
    private readonly FailoverTime[] _times = [.. Enumerable.Repeat(FailoverTime.Default, plan.Count)];
    private FailoverTime _wanted = Long;

    public FailoverTime Of(int machine) => plan.ChangesFailoverTime ? _times[machine] : FailoverTime.Default;

    /// <summary>Sometimes changes a file. When the leader grants the wanted time, the way to the other one begins.</summary>
    public void Step(FailoverTime granted)
    {
        if (_random.Next(6) != 0)
            return;
        int next = Array.FindIndex(_times, time => time != _wanted);
        if (next >= 0)
            _times[next] = _wanted;
        else if (granted == _wanted)
            _wanted = _wanted == Long ? FailoverTime.Shortest : Long;
    }
}
