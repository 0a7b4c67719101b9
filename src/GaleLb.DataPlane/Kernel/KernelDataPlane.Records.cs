using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Kernel;

/// <content>The records of connections.</content>
public sealed partial class KernelDataPlane
{
    private readonly KernelRecords _records;

    public IConnectionRecords ConnectionRecords => _records;

    private KernelRecords OpenRecords(Rollback rollback)
    {
        KernelRecords records = new(
            name => BpfMap.OpenPinned(_pins.Path(name)), _pins, _directCopier.IsElsewhere, _options.Timeouts, _time);
        rollback.OnFailure(records.Dispose);
        return records;
    }
}
