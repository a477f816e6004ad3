from django.db import models


class Product(models.Model):
    class Meta:
        db_table = "products"


class Order(models.Model):
    email = models.TextField()
    paid = models.BooleanField()

    class Meta:
        db_table = "orders"
