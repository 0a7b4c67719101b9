using System.IO.Hashing;
using GaleLb.DataPlane.Pins;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Local;

/// <summary>Tells this machine from a copy of its disk. The token is the same for all processes until the next boot.</summary>
internal sealed class MachineIdentity(ulong token, string mac, TimeProvider time)
{
    public const string BootIdFile = "/proc/sys/kernel/random/boot_id";

    private readonly long _startedAt = time.GetTimestamp();
    private readonly bool _isContainer = File.Exists("/run/systemd/container");

    public ulong Token => token;

    /// <exception cref="IOException">The kernel's id of this boot cannot be read.</exception>
    public static MachineIdentity Read(string privateInterface, TimeProvider time) => new(
        ((ulong)XxHash32.HashToUInt32(File.ReadAllBytes(BootIdFile)) << 32) | ThisNamespace.ReadNumber(),
        $"{LocalInterface.ReadNetwork().Links.FirstOrDefault(link => link.Name == privateInterface)?.Mac}", time);

    /// <summary>Returns for how long a machine has run at least. Containers have the boot of their host, which says nothing.</summary>
    public static double AgeMs(RunningMachine machine, RunningMachine other) =>
        machine.Token >> 32 == other.Token >> 32 ? machine.StartAgeMs : machine.BootAgeMs;

    public RunningMachine Describe() => new()
    {
        Token = token,
        Mac = mac,
        // On Linux, timestamps count from the boot.
        BootAgeMs = (ulong)time.GetElapsedTime(_isContainer ? _startedAt : 0).TotalMilliseconds,
        StartAgeMs = (ulong)time.GetElapsedTime(_startedAt).TotalMilliseconds,
    };
}
