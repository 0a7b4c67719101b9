using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Native;

public sealed class TcHookTests
{
    /// <summary>The kernel refuses to remove a qdisc while somebody, such as another program, asks for its filters.</summary>
    [RootFact]
    public void DestroyQdisc_WhileFiltersAreQueried_RemovesIt()
    {
        using NetworkNamespace place = new($"galedp-hook-{Environment.ProcessId}");
        place.Ip("link add one index 7 type veth peer name two");
        TcHook hook = new(Ifindex: 7, TcAttachPoint.Ingress);
        using CancellationTokenSource ended = new();
        Task queries = Task.Run(() => place.Do(() =>
        {
            while (!ended.IsCancellationRequested)
                hook.Query(handle: 1, priority: 1);
        }));

        place.Do(() =>
        {
            for (int round = 0; round < 2000; round++)
            {
                hook.Create().Should().BeTrue("the last round removed the qdisc");
                Thread.Yield();
                hook.DestroyQdisc();
            }
        });

        ended.Cancel();
        queries.Wait();
    }
}
