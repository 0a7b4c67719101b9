// Most tests wait for the kernel or for packets. They have namespaces of their own.
[assembly: CollectionBehavior(MaxParallelThreads = 5)]
