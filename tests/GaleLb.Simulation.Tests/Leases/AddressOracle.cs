using System.Net;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>Checks that no two machines use an address at the same time, each by its own clock. Not thread-safe.</summary>
/// <param name="trace">Gets a line whenever a machine begins to use an address.</param>
internal sealed class AddressOracle(Action<string>? trace = null)
{
    private readonly List<Kernel> _kernels = [];

    /// <summary>The first time that an address had two holders; null if it never had.</summary>
    public string? Violation { get; private set; }

    /// <summary>How often a machine began to use an address.</summary>
    public int Taken { get; private set; }

    public Kernel AddMachine(string name, Func<TimeSpan> clock)
    {
        _kernels.Add(new Kernel(this, name, clock));
        return _kernels[^1];
    }

    private void Check(Kernel user, IPAddress address, bool isNew)
    {
        if (isNew)
        {
            Taken++;
            trace?.Invoke($"{user.Name} uses {address}");
        }

        foreach (Kernel other in _kernels)
        {
            if (other != user && other.Left(address) is { Ticks: > 0 } left)
                Violation ??= $"one holder: {user.Name} gets {address} while {other.Name} has it for {left.TotalMilliseconds:F1} ms more";
        }
    }

    /// <summary>The leases in the kernel of one machine. They run on while its replica is paused or dead.</summary>
    internal sealed class Kernel(AddressOracle oracle, string name, Func<TimeSpan> clock)
    {
        public string Name => name;

        /// <summary>Until when the machine uses each address.</summary>
        public IReadOnlyDictionary<IPAddress, TimeSpan> Leases { get; private set; } = new Dictionary<IPAddress, TimeSpan>();

        public bool UsesAny => Leases.Keys.Any(address => Left(address) > TimeSpan.Zero);

        public TimeSpan Left(IPAddress address) => Leases.GetValueOrDefault(address) - clock();

        /// <summary>Replaces all leases.</summary>
        public void Hold(IReadOnlyDictionary<IPAddress, TimeSpan> leases)
        {
            TimeSpan now = clock();
            foreach ((IPAddress address, TimeSpan until) in leases)
            {
                if (until > now)
                    oracle.Check(this, address, isNew: Leases.GetValueOrDefault(address) <= now);
            }

            Leases = leases;
        }
    }
}
