using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>SweepTests of the packet programs shows what they do with the map.</summary>
public sealed class IdleTimeoutTests
{
    [RootFact]
    public void Apply_ServiceGetsAndLosesAnIdleTimeout_TheKernelFollows()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartDataPlane();
        using BpfMap timeouts = BpfMap.OpenPinned($"{lab.PinDirectory}/idle_timeouts");
        ServiceRow service = Tables.Service(3, null, Lab.ServicePort, ring: null);

        foreach (uint wanted in (uint[])[30_000, 0])
        {
            lab.Balancer.Do(() => plane.Apply(Tables.Of(1, [service.With(d => d with { IdleTimeoutMs = wanted })], [], [])));

            timeouts.TryLookUp(3u, out uint found).Should().BeTrue();
            found.Should().Be(wanted);
        }
    }
}
