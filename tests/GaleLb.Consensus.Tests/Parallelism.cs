// Most of the time, these tests wait for elections and slow disks.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
